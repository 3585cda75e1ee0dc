/* Every fake program. It forwards its three streams and its call to the simulator (call.rs), and ends with the code that it gets back.
 * A call is a list of strings that each end with a zero byte: the machine's boot, the current folder, the number of words, the words,
 * and the environment. */
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* Returns -1 if nothing listens. */
static int connect_to(const struct sockaddr_un *address) {
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return connect(fd, (const struct sockaddr *)address, sizeof *address) ? -1 : fd;
}

static void send_stream(int connection, int fd) {
    union { char bytes[CMSG_SPACE(sizeof fd)]; struct cmsghdr header; } control = {{0}};
    struct iovec byte = {"", 1};
    struct msghdr message = {.msg_iov = &byte, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    control.header = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof fd), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(&control.header), &fd, sizeof fd);
    if (sendmsg(connection, &message, MSG_NOSIGNAL) < 0) err(1, "sending stream %d", fd);
}

static int forward(int connection, const char *boot, int count, char **words) {
    static char folder[PATH_MAX];
    for (int fd = 0; fd < 3; fd++) send_stream(connection, fd);
    FILE *call = fdopen(connection, "w");
    fprintf(call, "%s%c%s%c%d%c", boot, 0, getcwd(folder, sizeof folder) ?: "", 0, count, 0);
    for (char **word = words; *word; word++) fwrite(*word, strlen(*word) + 1, 1, call);
    for (char **variable = environ; *variable; variable++) fwrite(*variable, strlen(*variable) + 1, 1, call);
    unsigned char code;
    if (fflush(call) || shutdown(connection, SHUT_WR) || read(connection, &code, 1) != 1) errx(1, "the call has got no answer");
    return code;
}

/* On a file, Pacemaker's tools need no cluster. */
static int is_real(char **words) {
    if (strcmp(words[0], "cibadmin") && strncmp(words[0], "crm_", 4)) return 0;
    for (char **word = words; *word; word++)
        if (!strcmp(*word, "--xml-file")) return 1;
    return getenv("CIB_file") != NULL;
}

/* The first call after a boot starts the tool, which then stays loaded for later calls: resident.c. */
static int run_real(int count, char **words) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "/sys/resident-%s", words[0]);
    int connection = connect_to(&address);
    if (connection >= 0) return forward(connection, "", count, words);
    setenv("RESIDENT", address.sun_path, 1);
    setenv("LD_PRELOAD", "/usr/lib/resident.so", 1);
    if (asprintf(&words[0], "/usr/lib/real/%s", words[0]) > 0) execv(words[0], words);
    err(127, "the real tool");
}

int main(int count, char **words) {
    /* A closed stream can't be sent. */
    for (int fd = 0; fd < 3; fd++)
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0) return 1;
    words[0] = basename(words[0]);
    if (is_real(words)) return run_real(count, words);

    /* The administrator's workstation has no boot. */
    const char *desk = getenv("SIMULATOR");
    char boot[128] = "";
    if (!desk && read(open("/sys/boot", O_RDONLY), boot, sizeof boot - 1) <= 0) err(1, "/sys/boot");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "%s/calls", desk ?: "/simulator");
    int connection = connect_to(&address);
    if (connection < 0) err(1, "%s", address.sun_path);
    return forward(connection, boot, count, words);
}
