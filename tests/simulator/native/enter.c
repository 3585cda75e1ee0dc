/* enter PID PROGRAM ARGUMENT...: runs a program on the machine whose first process is PID, and ends as that program does.
 * nsenter does the same, but takes longer to start than most of the programs that it would run. */
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

int main(int count, char **words) {
    if (count < 3) errx(2, "usage: enter PID PROGRAM ARGUMENT...");
    char path[64];
    snprintf(path, sizeof path, "/proc/%s/root", words[1]);
    int root = open(path, O_PATH | O_CLOEXEC), machine = syscall(SYS_pidfd_open, atoi(words[1]), 0);
    if (root < 0 || setns(machine, CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWUTS | CLONE_NEWNET) || fchdir(root) || chroot("."))
        err(1, "the machine of process %s", words[1]);

    /* Only children join the process namespace. */
    pid_t child = vfork();
    if (child == 0) {
        execvp(words[2], words + 2);
        int code = errno == ENOENT ? 127 : 126;
        warn("failed to execute %s", words[2]);
        _exit(code);
    }
    int status;
    if (child < 0 || waitpid(child, &status, 0) < 0) err(1, "%s", words[2]);
    if (WIFSIGNALED(status)) raise(WTERMSIG(status));
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}
