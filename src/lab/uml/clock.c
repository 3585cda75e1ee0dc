/*
 * Preloaded into libvirtd, and so into QEMU, inside a User-Mode Linux machine. There, reading the clock is a system call, and those are slow.
 * Four of five that QEMU makes are for that. This library asks the kernel at most once a millisecond, and in between goes by the processor's
 * time stamp counter. However that counter behaves, the result is never off by more than that millisecond, and never goes back.
 */
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000
#define TRUSTED_NS 1000000
/* The counter's rate is measured over so long at least. */
#define CALIBRATION_NS 100000000

struct reading {
	int64_t ns;
	uint64_t ticks;
};

static __thread __attribute__((tls_model("initial-exec"))) struct {
	struct reading first, last;
	double ns_per_tick;
} thread;

/* The latest time that any thread was told. */
static int64_t latest;

static int64_t monotonic_ns(void)
{
	double passed = (__builtin_ia32_rdtsc() - thread.last.ticks) * thread.ns_per_tick;
	struct timespec time;

	if (passed > 0 && passed < TRUSTED_NS)
		return thread.last.ns + (int64_t)passed;
	syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &time);
	thread.last = (struct reading){ time.tv_sec * SECOND + time.tv_nsec, __builtin_ia32_rdtsc() };
	if (!thread.first.ticks)
		thread.first = thread.last;
	else if (thread.last.ns - thread.first.ns > CALIBRATION_NS)
		thread.ns_per_tick = (double)(thread.last.ns - thread.first.ns) / (thread.last.ticks - thread.first.ticks);
	return thread.last.ns;
}

int clock_gettime(clockid_t clock, struct timespec *time)
{
	if (clock != CLOCK_MONOTONIC)
		return syscall(SYS_clock_gettime, clock, time);

	int64_t now = monotonic_ns(), before = __atomic_load_n(&latest, __ATOMIC_RELAXED);

	while (now > before && !__atomic_compare_exchange_n(&latest, &before, now, 0, __ATOMIC_RELAXED, __ATOMIC_RELAXED))
		;
	if (now < before)
		now = before;
	*time = (struct timespec){ now / SECOND, now % SECOND };
	return 0;
}
