//! Calls a function periodically while other work runs.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

/// Runs `work`, and calls `meanwhile` with the elapsed time at intervals of `every`.
pub fn during<T>(every: Duration, meanwhile: impl Fn(Duration) + Send, work: impl FnOnce() -> T) -> T {
    let (running, ended) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        scope.spawn(move || {
            let began = Instant::now();
            while ended.recv_timeout(every) == Err(RecvTimeoutError::Timeout) {
                meanwhile(began.elapsed());
            }
        });
        let done = work();
        drop(running);
        done
    })
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[test]
    fn long_work_is_heard_of_and_short_work_is_not() {
        let told = AtomicUsize::new(0);
        let tell = |_| _ = told.fetch_add(1, Ordering::SeqCst);
        assert_eq!(during(Duration::from_secs(600), tell, || 7), 7);
        assert_eq!(told.load(Ordering::SeqCst), 0);
        let heard = || {
            while told.load(Ordering::SeqCst) < 3 {
                std::thread::yield_now();
            }
        };
        during(Duration::from_millis(1), tell, heard);
        assert!(told.load(Ordering::SeqCst) >= 3);
    }
}
