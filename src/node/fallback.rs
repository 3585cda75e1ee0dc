//! A node with a fallback address, such as the address that it has until hapair assigns a new one.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::{Cmd, Connect, Line, Output, Transport, TransportError};

/// Connects to whichever of a node's two addresses accepts the login. The host key distinguishes the node from any
/// other machine at those addresses.
pub struct Fallback {
    /// In the order in which they are tried.
    ways: [Connect; 2],
    open: Mutex<Option<Arc<dyn Transport>>>,
    clock_rate: f64,
}

impl Fallback {
    /// Does not connect yet. For `clock_rate`, see [`Transport::clock_rate`].
    pub fn new(first: Connect, second: Connect, clock_rate: f64) -> Self {
        Self { ways: [first, second], open: Mutex::new(None), clock_rate }
    }

    fn open(&self) -> MutexGuard<'_, Option<Arc<dyn Transport>>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// If neither address answers, returns the first address's error, because the second may belong to another machine
    /// by now.
    fn with<T>(&self, mut work: impl FnMut(&dyn Transport) -> Result<T, TransportError>) -> Result<T, TransportError> {
        // After these errors nothing has been sent.
        let is_absent =
            |lost: &TransportError| matches!(lost, TransportError::Unreachable(_) | TransportError::HostKey(_));
        let open = self.open().clone();
        match open.map(|transport| work(&*transport)) {
            Some(Err(lost)) if is_absent(&lost) => *self.open() = None,
            Some(result) => return result,
            None => {}
        }
        let mut attempt = |connect: &Connect| {
            let transport = connect()?;
            let done = work(&*transport)?;
            *self.open() = Some(transport);
            Ok(done)
        };
        match attempt(&self.ways[0]) {
            Err(lost) if is_absent(&lost) => {
                attempt(&self.ways[1]).map_err(|other| if is_absent(&other) { lost } else { other })
            }
            result => result,
        }
    }
}

impl Transport for Fallback {
    fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        self.with(|transport| transport.exec(cmd))
    }

    fn follow(&self, cmd: &Cmd, silence: Duration, line: &mut Line<'_>) -> Result<(), TransportError> {
        self.with(|transport| transport.follow(cmd, silence, line))
    }

    fn reset(&self) {
        *self.open() = None;
    }

    fn is_connected(&self) -> bool {
        self.open().as_deref().is_some_and(Transport::is_connected)
    }

    fn clock_rate(&self) -> f64 {
        self.clock_rate
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::scripted::{Scripted, succeeds};

    #[test]
    fn a_slow_clock_counts_while_neither_address_answers() {
        let way = || -> Connect { Box::new(|| Err(TransportError::Unreachable("no route".to_owned()))) };
        let node = Fallback::new(way(), way(), 0.25);
        assert!(node.exec(&Cmd::write(["x"])).is_err() && !node.is_connected());
        assert!((node.clock_rate() - 0.25).abs() < f64::EPSILON);
    }

    #[test]
    fn it_is_followed_from_one_address_to_the_other_and_no_order_is_given_twice() {
        let state = Arc::new(Mutex::new([Ok(()), Ok(())]));
        let way = |n: usize| -> Connect {
            let state = Arc::clone(&state);
            let node = Scripted::new(move |_| state.lock().unwrap()[n].clone().map(|()| succeeds(["new", "old"][n])));
            let node: Arc<dyn Transport> = Arc::new(node);
            Box::new(move || Ok(Arc::clone(&node)))
        };
        let node = Fallback::new(way(0), way(1), 1.0);
        let with = |now: [Result<(), TransportError>; 2]| {
            *state.lock().unwrap() = now;
            node.exec(&Cmd::write(["x"])).map(|output| output.line())
        };
        let (gone, stranger) =
            (TransportError::Unreachable("no route".to_owned()), TransportError::HostKey("changed".to_owned()));
        let dropped = TransportError::Dropped("closed".to_owned());
        assert_eq!(with([Err(stranger.clone()), Ok(())]).unwrap(), "old");
        assert_eq!(with([Ok(()), Err(gone.clone())]).unwrap(), "new");
        assert_eq!(with([Err(dropped.clone()), Ok(())]), Err(dropped));
        assert_eq!(with([Err(gone.clone()), Err(stranger)]), Err(gone.clone()));
        assert_eq!(with([Err(gone), Ok(())]).unwrap(), "old");
    }
}
