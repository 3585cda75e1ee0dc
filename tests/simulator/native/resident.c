/* Loaded into Pacemaker's real tools, which spend most of their time on linking their libraries. Before `main` begins, the tool leaves
 * a copy of itself behind. For each call that fake.c sends to the socket in RESIDENT, that copy forks and runs `main`. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

typedef int Main(int, char **, char **);
static Main *real_main;
static int connection;

/* Descriptors arrive under the lowest free number, so the caller's streams become 0, 1 and 2 if those are closed. */
static void receive_stream(void) {
    union { char bytes[CMSG_SPACE(sizeof(int))]; struct cmsghdr header; } control;
    struct iovec byte = {&(char){0}, 1};
    struct msghdr message = {.msg_iov = &byte, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    if (recvmsg(connection, &message, 0) != 1) _exit(1);
}

/* Returns NULL at the end of the call. */
static char *next_string(FILE *call) {
    char *text = NULL;
    return getdelim(&text, &(size_t){0}, 0, call) > 0 ? text : NULL;
}

static void send_code(int code, void *unused) {
    (void)unused;
    fflush(NULL);
    send(connection, &(unsigned char){code}, 1, MSG_NOSIGNAL);
    /* Skips the libraries' destructors. */
    _exit(code);
}

static void answer(void) {
    for (int fd = 0; fd < 3; fd++) receive_stream();
    FILE *call = fdopen(connection, "r");
    char *boot = next_string(call), *folder = next_string(call), *number = next_string(call);
    if (!boot || !number || (*folder && chdir(folder))) _exit(1);
    int count = atoi(number);
    char **words = calloc(count + 1, sizeof *words);
    for (int index = 0; index < count; index++)
        if (!(words[index] = next_string(call))) _exit(1);
    clearenv();
    for (char *variable; (variable = next_string(call));) putenv(variable);
    on_exit(send_code, NULL);
    exit(real_main(count, words, environ));
}

/* The server keeps nothing of its first caller: no pipe, lock, folder or process group. */
static void serve(int listener) {
    const int kept = 3;
    if (setsid() < 0 || chdir("/") || dup2(listener, kept) < 0) _exit(1);
    closefrom(kept + 1);
    signal(SIGCHLD, SIG_IGN);
    for (int fd = 0; fd < kept; fd++) dup2(kept, fd);
    while ((connection = accept(kept, NULL, NULL)) >= 0) {
        if (fork() == 0) {
            for (int fd = 0; fd <= kept; fd++) close(fd);
            signal(SIGCHLD, SIG_DFL);
            answer();
        }
        close(connection);
    }
    _exit(1);
}

static int first_main(int count, char **words, char **variables) {
    (void)variables;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "%s", getenv("RESIDENT"));
    unsetenv("LD_PRELOAD");
    /* Of two simultaneous first calls, only one can bind. */
    int listener = socket(AF_UNIX, SOCK_STREAM, 0);
    if (!bind(listener, (struct sockaddr *)&address, sizeof address) && !listen(listener, SOMAXCONN) && fork() == 0) serve(listener);
    close(listener);
    return real_main(count, words, environ);
}

int __libc_start_main(Main *main, int count, char **words, void *init, void *fini, void *unload, void *stack) {
    __typeof__(__libc_start_main) *start = dlsym(RTLD_NEXT, "__libc_start_main");
    real_main = main;
    return start(first_main, count, words, init, fini, unload, stack);
}
