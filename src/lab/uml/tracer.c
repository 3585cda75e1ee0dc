/*
 * Preloaded into User-Mode Linux, which runs each program of its machine as a process of the host and traces it. This library
 * corrects five of its calls to the host, saves some, and lets a disk fail.
 *
 * When the machine ends abruptly, as in a power cut, the host detaches the traced processes. They would keep running as programs of
 * the host, with the machine's open files and its user's rights, until someone ended them. With PTRACE_O_EXITKILL the host ends them
 * together with the machine.
 *
 * Before a program runs, its registers are passed to the host with PTRACE_SETREGSET. On processors with AMX (Intel) their state has
 * 11008 bytes. User-Mode Linux only knows the part before AMX, and the host refuses an incomplete state (EFAULT): the machine dies when
 * it starts its first program. This library adds the rest as zeros. Nothing is lost: the state's own header (XSTATE_BV) says that those
 * registers are not in use, and no program in the machine can ask the host for them.
 *
 * It reads those registers at each system call and page fault of a program, and writes them back, mostly unchanged. That costs the host a
 * lot, so this library remembers what the program that has stopped last has in them, and leaves out the calls that would change nothing.
 *
 * A crashed kernel ends itself with SIGABRT, and repeats that until it works. Here it is process 1 of a process namespace, which its own
 * signals can't end: the machine would stay on forever, and its BMC would report it as on. So it exits instead.
 *
 * The machine's clock is a timer that fires once and is set again by its interrupt handler. If it fires while the previous interrupt is
 * still being handled, it can get lost, and then the clock stops forever: nothing in the machine that waits for a time continues. So the
 * timer keeps firing until it is set again.
 *
 * A network card sends on one packet socket and receives on another, which also hears what the first one sends. A bridge in the machine
 * would take its own guests for machines outside.
 *
 * While a disk's file has the sticky bit, each read and write of it ends with an I/O error.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define OLD_SETOPTIONS 21
#define NT_X86_XSTATE 0x202
#define AGAIN_NS 10000000

static long (*next)(enum __ptrace_request, ...);

/* Not on the stack: a kernel thread in the machine has only 16 KiB. Only one of these threads runs at a time. */
static char state[65536];

static long set_registers(int pid, void *kind, const struct iovec *known)
{
	static size_t whole;
	struct iovec all = { state, sizeof(state) };

	if (!whole) {
		if (next(PTRACE_GETREGSET, pid, kind, &all) < 0)
			return -1;
		whole = all.iov_len;
		memset(state, 0, sizeof(state));
	}
	if (known->iov_len >= whole)
		return next(PTRACE_SETREGSET, pid, kind, known);
	memcpy(state, known->iov_base, known->iov_len);
	all.iov_len = whole;
	return next(PTRACE_SETREGSET, pid, kind, &all);
}

/* The registers of one program, as long as it has not run again. */
static struct {
	int pid;
	size_t size;
	char bytes[sizeof(state)];
} stopped;

static long exchange_registers(enum __ptrace_request request, int pid, void *kind, struct iovec *known)
{
	int is_remembered = stopped.pid == pid && stopped.size == known->iov_len;

	if (is_remembered && request == PTRACE_GETREGSET) {
		memcpy(known->iov_base, stopped.bytes, stopped.size);
		return 0;
	}
	if (is_remembered && !memcmp(known->iov_base, stopped.bytes, stopped.size))
		return 0;
	long result = request == PTRACE_GETREGSET ? next(request, pid, kind, known) : set_registers(pid, kind, known);

	stopped.pid = result < 0 ? 0 : pid;
	stopped.size = known->iov_len;
	memcpy(stopped.bytes, known->iov_base, known->iov_len);
	return result;
}

long ptrace(enum __ptrace_request request, ...)
{
	va_list words;

	va_start(words, request);
	int pid = va_arg(words, int);
	void *address = va_arg(words, void *);
	void *data = va_arg(words, void *);
	va_end(words);
	if (!next)
		next = dlsym(RTLD_NEXT, "ptrace");
	if ((request == PTRACE_GETREGSET || request == PTRACE_SETREGSET) && (long)address == NT_X86_XSTATE)
		return exchange_registers(request, pid, address, data);
	if (request != PTRACE_GETREGS && request != PTRACE_SETREGS && request != PTRACE_GETSIGINFO)
		stopped.pid = 0;
	if (request == PTRACE_SETOPTIONS || (int)request == OLD_SETOPTIONS)
		data = (void *)((long)data | PTRACE_O_EXITKILL);
	return next(request, pid, address, data);
}

int kill(pid_t pid, int signal)
{
	if (signal == SIGABRT && pid == getpid())
		_exit(128 + SIGABRT);
	return syscall(SYS_kill, pid, signal);
}

int socket(int domain, int type, int protocol)
{
	int fd = syscall(SYS_socket, domain, type, protocol), on = 1;

	if (fd >= 0 && domain == AF_PACKET)
		syscall(SYS_setsockopt, fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on));
	return fd;
}

static ssize_t disk_io(long call, int fd, const void *buffer, size_t size, off64_t offset)
{
	struct stat file;

	if (!syscall(SYS_fstat, fd, &file) && (file.st_mode & S_ISVTX)) {
		errno = EIO;
		return -1;
	}
	return syscall(call, fd, buffer, size, offset);
}

ssize_t pread64(int fd, void *buffer, size_t size, off64_t offset)
{
	return disk_io(SYS_pread64, fd, buffer, size, offset);
}

ssize_t pwrite64(int fd, const void *buffer, size_t size, off64_t offset)
{
	return disk_io(SYS_pwrite64, fd, buffer, size, offset);
}

int timer_settime(timer_t timer, int flags, const struct itimerspec *wanted, struct itimerspec *before)
{
	static int (*set)(timer_t, int, const struct itimerspec *, struct itimerspec *);
	struct itimerspec repeated = *wanted;

	if (!set)
		set = dlsym(RTLD_NEXT, "timer_settime");
	/* An it_value of 0 still switches the timer off. */
	if (!wanted->it_interval.tv_sec && !wanted->it_interval.tv_nsec)
		repeated.it_interval.tv_nsec = AGAIN_NS;
	return set(timer, flags, &repeated, before);
}
