/* Loaded into every process of the simulated pair, for what a namespace can't give it:
 *
 * - the simulated clock (clock.rs), for reading the time, sleeping and timed waits;
 * - the files of /proc that the simulator writes, which it keeps in /sys/proc;
 * - block devices: a plain file with the sticky bit passes for one. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#define REAL(name) ({ static __typeof__(name) *real; real ? real : (real = dlsym(RTLD_NEXT, #name)); })
#define SECOND 1000000000LL

static struct sockaddr_un shared(const char *name) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "%s/%s", getenv("SIMULATOR") ?: "/simulator", name);
    return address;
}

static int64_t now(void) {
    static volatile int64_t *mapped;
    if (!mapped) {
        struct sockaddr_un file = shared("time");
        int fd = REAL(open)(file.sun_path, O_RDONLY | O_CLOEXEC);
        if (fd < 0) abort();
        mapped = mmap(NULL, sizeof *mapped, PROT_READ, MAP_SHARED, fd, 0);
        close(fd);
    }
    return *mapped;
}

static int64_t nanoseconds(const struct timespec *time) {
    return (time->tv_sec > INT32_MAX * 2LL ? INT32_MAX * 2LL : time->tv_sec) * SECOND + time->tv_nsec;
}

/* The simulator closes the connection at that time. With 0, the clock does not jump while it is open. */
static int alarm_at(int64_t time) {
    struct sockaddr_un address = shared("alarms");
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connect(fd, (struct sockaddr *)&address, sizeof address) == 0) send(fd, &time, sizeof time, MSG_NOSIGNAL);
    return fd;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC) return REAL(clock_gettime)(clock, time);
    int64_t value = now();
    *time = (struct timespec){value / SECOND, value % SECOND};
    return 0;
}

time_t time(time_t *result) { return result ? (*result = now() / SECOND) : now() / SECOND; }

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *time, struct timespec *left) {
    (void)clock, (void)left;
    char byte;
    int fd = alarm_at(nanoseconds(time) + (flags & TIMER_ABSTIME ? 0 : now()));
    while (read(fd, &byte, 1) < 0 && errno == EINTR) {}
    close(fd);
    return 0;
}

int nanosleep(const struct timespec *time, struct timespec *left) { return clock_nanosleep(0, 0, time, left); }

/* The test of the network between the nodes waits for real packets. */
int select(int count, fd_set *in, fd_set *out, fd_set *errors, struct timeval *limit) {
    int hold = limit ? alarm_at(0) : -1, result = REAL(select)(count, in, out, errors, limit), error = errno;
    close(hold);
    errno = error;
    return result;
}

/* Rust's timed waits give the kernel a deadline by a clock that the kernel doesn't have. */
long syscall(long number, ...) {
    long arg[6];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < 6; i++) arg[i] = va_arg(list, long);
    va_end(list);
    if (number != SYS_futex || (int)arg[1] != FUTEX_WAIT_BITSET_PRIVATE || !arg[3])
        return REAL(syscall)(number, arg[0], arg[1], arg[2], arg[3], arg[4], arg[5]);
    while (now() < nanoseconds((struct timespec *)arg[3])) {
        long result = REAL(syscall)(SYS_futex, arg[0], FUTEX_WAIT_PRIVATE, arg[2], &(struct timespec){0, SECOND / 100});
        if (result == 0 || errno != ETIMEDOUT) return result;
    }
    errno = ETIMEDOUT;
    return -1;
}

static const char *redirect(const char *volatile path) {
    static const char *const files[] = {
        "/sys/proc/drbd",    "/sys/proc/uptime",  "/sys/proc/modules",       "/sys/proc/cpuinfo",
        "/sys/proc/meminfo", "/sys/proc/loadavg", "/sys/proc/sysrq-trigger", "/sys/proc/sys/kernel/random/boot_id",
        "/sys/proc/net/tcp",
    };
    if (!path || strncmp(path, "/proc/", 6) || getenv("SIMULATOR")) return path;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        if (!strcmp(path, files[i] + strlen("/sys"))) return files[i];
    return path;
}

#define MODE ({ va_list list; va_start(list, flags); int mode = va_arg(list, int); va_end(list); mode; })
/* Before Linux 6.6, tmpfs refuses O_DIRECT. */
int open(const char *path, int flags, ...) { return REAL(open)(redirect(path), flags & ~O_DIRECT, MODE); }
int open64(const char *path, int flags, ...) { return open(path, flags, MODE); }
int openat(int at, const char *path, int flags, ...) { return REAL(openat)(at, redirect(path), flags, MODE); }
FILE *fopen(const char *path, const char *mode) { return REAL(fopen)(redirect(path), mode); }
int faccessat(int at, const char *path, int how, int flags) { return REAL(faccessat)(at, redirect(path), how, flags); }

int stat(const char *path, struct stat *about) {
    int result = REAL(stat)(redirect(path), about);
    if (result == 0 && S_ISREG(about->st_mode) && about->st_mode & S_ISVTX) about->st_mode = S_IFBLK | 0660;
    return result;
}

int stat64(const char *path, struct stat64 *about) { return stat(path, (struct stat *)about); }
