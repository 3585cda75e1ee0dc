//! Which processor a machine runs on.

use rustix::thread::CpuSet;

/// The host processor for the machine with this number, counted from 0. The User-Mode Linux kernel and the program that
/// it runs take turns at each system call and each new page of memory. Across two processors these switches are so slow
/// that everything takes twice as long.
pub fn for_machine(machine: usize) -> usize {
    let allowed = rustix::thread::sched_getaffinity(None).unwrap_or_else(|_| CpuSet::new());
    let all: Vec<usize> = (0..CpuSet::MAX_CPU).filter(|processor| allowed.is_set(*processor)).collect();
    all.get(machine % all.len().max(1)).copied().unwrap_or_default()
}
