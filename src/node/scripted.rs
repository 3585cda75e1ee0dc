//! A node simulated by a closure, for the tests of everything above this layer.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use super::{Cmd, Output, Transport, TransportError, batch};

type Answer = dyn Fn(&Cmd) -> Result<Output, TransportError> + Send + Sync;

/// A transport whose closure answers every command, and which records all commands. All clones are the same node.
///
/// The closure may hold the state of a simulated node behind a `Mutex`: a write changes it, a read
/// returns it. The closure gets each read of a batch ([`Transport::exec_all`]) separately.
#[derive(Clone)]
pub struct Scripted {
    answer: Arc<Answer>,
    log: Arc<Mutex<Vec<Cmd>>>,
    trips: Arc<AtomicUsize>,
    resets: Arc<AtomicUsize>,
}

impl Scripted {
    /// A node for which this closure answers.
    pub fn new(answer: impl Fn(&Cmd) -> Result<Output, TransportError> + Send + Sync + 'static) -> Self {
        Self { answer: Arc::new(answer), log: Arc::default(), trips: Arc::default(), resets: Arc::default() }
    }

    /// All commands so far, in order; the reads of a batch are listed separately.
    pub fn log(&self) -> Vec<Cmd> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The logged commands, as they would be typed in a shell.
    pub fn shown(&self) -> Vec<String> {
        self.log().iter().map(Cmd::shown).collect()
    }

    /// Round trips so far; a batch counts as one, an empty batch as none.
    pub fn trips(&self) -> usize {
        self.trips.load(Ordering::SeqCst)
    }

    /// How often the connection was reset.
    pub fn resets(&self) -> usize {
        self.resets.load(Ordering::SeqCst)
    }

    // The log is not locked while the closure runs: the closure may read the log, or take long.
    fn ask(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner).push(cmd.clone());
        (self.answer)(cmd)
    }
}

impl Transport for Scripted {
    fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        self.trips.fetch_add(1, Ordering::SeqCst);
        self.ask(cmd)
    }

    fn exec_all(&self, reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
        batch::only_reads(reads)?;
        if !reads.is_empty() {
            self.trips.fetch_add(1, Ordering::SeqCst);
        }
        reads.iter().map(|cmd| self.ask(cmd)).collect()
    }

    fn reset(&self) {
        self.resets.fetch_add(1, Ordering::SeqCst);
    }
}

/// An output with exit code 0 and the given standard output.
pub fn succeeds(stdout: impl Into<Vec<u8>>) -> Output {
    Output { code: 0, stdout: stdout.into(), stderr: Vec::new() }
}

/// An output with the given exit code and standard error.
pub fn fails(code: i32, stderr: impl Into<Vec<u8>>) -> Output {
    Output { code, stdout: Vec::new(), stderr: stderr.into() }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use super::*;
    use crate::node::{Node, ReadOnly};

    #[test]
    fn a_simulated_node_keeps_state_and_remembers() {
        let loaded = Mutex::new(false);
        let node = Scripted::new(move |cmd| {
            let mut loaded = loaded.lock().unwrap();
            match cmd.argv[0].as_str() {
                "modprobe" => *loaded = true,
                "lsmod" if *loaded => return Ok(succeeds("drbd\n")),
                "lsmod" => {}
                _ => return Ok(fails(127, "not found")),
            }
            Ok(Output::default())
        });
        assert_eq!(node.exec(&Cmd::read(["lsmod"])).unwrap().line(), "");
        assert!(node.exec(&Cmd::write(["modprobe", "drbd"])).unwrap().ok());
        assert_eq!(node.exec(&Cmd::read(["lsmod"])).unwrap().line(), "drbd");
        assert_eq!(node.shown(), ["lsmod", "modprobe drbd", "lsmod"]);
    }

    #[test]
    fn a_batch_is_one_trip_and_every_read_is_seen() {
        let scripted = Scripted::new(|cmd| Ok(succeeds(cmd.shown())));
        let node = Node { name: "node1".to_owned(), transport: Arc::new(ReadOnly(scripted.clone())) };
        let reads = [Cmd::read(["a", "b"]), Cmd::read(["c"])];
        let texts: Vec<String> = node.read_all(&reads).unwrap().iter().map(Output::text).collect();
        assert_eq!(texts, ["a b", "c"]);
        assert_eq!(scripted.trips(), 1);
        assert_eq!(scripted.shown(), ["a b", "c"]);
        assert!(node.read_all(&[]).unwrap().is_empty());
        assert_eq!(scripted.trips(), 1);
    }

    #[test]
    fn writes_are_refused_in_a_batch_and_by_a_read_only_node() {
        let scripted = Scripted::new(|_| Ok(Output::default()));
        let write = Cmd::write(["rm", "x"]);
        let refused = TransportError::Refused("rm x".to_owned());
        assert_eq!(scripted.exec_all(&[Cmd::read(["ls"]), write.clone()]), Err(refused.clone()));
        let node = ReadOnly(scripted.clone());
        assert_eq!(node.exec(&write), Err(refused.clone()));
        assert_eq!(node.exec_all(std::slice::from_ref(&write)), Err(refused));
        assert!(scripted.log().is_empty());
        node.reset();
        assert_eq!(scripted.resets(), 1);
    }
}
