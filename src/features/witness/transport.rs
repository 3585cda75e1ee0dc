//! Commands for the witness. Plans know only two nodes, so a witness command is marked, addressed to the first node,
//! and diverted by the transport.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use crate::node::{Cmd, Connect, Line, Output, Transport, TransportError};

/// The first word of a witness command. No node has a program with this name, so the command can't run on a node by
/// mistake.
pub const MARK: &str = "on-witness";
/// The exit code if the witness can't be reached, as in ssh. The pair works without the witness, so this is a result,
/// not an error.
pub const UNREACHABLE: i32 = 255;
/// How long to wait before retrying an unreachable witness; each attempt may take the whole timeout.
const PAUSE: Duration = Duration::from_secs(120);

impl Cmd {
    /// Marks the command to run on the witness.
    #[must_use]
    pub fn on_witness(mut self) -> Self {
        self.argv.insert(0, MARK.to_owned());
        self
    }

    pub fn is_for_witness(&self) -> bool {
        self.argv.first().is_some_and(|word| word == MARK)
    }
}

/// A node's connection, and one to the witness that is made when it is first needed.
pub struct WithWitness {
    node: Arc<dyn Transport>,
    connect: Connect,
    witness: OnceLock<Result<Arc<dyn Transport>, TransportError>>,
    lost: Mutex<Option<(Instant, TransportError)>>,
}

impl WithWitness {
    /// Does not connect to the witness yet.
    pub fn new(node: Arc<dyn Transport>, connect: Connect) -> Self {
        Self { node, connect, witness: OnceLock::new(), lost: Mutex::new(None) }
    }

    fn divert(&self, cmd: &Cmd) -> Output {
        let mut lost = self.lost.lock().unwrap_or_else(PoisonError::into_inner);
        let why = match lost.as_ref().filter(|(since, _)| since.elapsed() < PAUSE) {
            Some((_, why)) => why,
            None => {
                let cmd = Cmd { argv: cmd.argv[1..].to_vec(), ..cmd.clone() };
                match self.witness.get_or_init(&self.connect).clone().and_then(|witness| witness.exec(&cmd)) {
                    Ok(output) => return output,
                    Err(why) => &lost.insert((Instant::now(), why)).1,
                }
            }
        };
        Output { code: UNREACHABLE, stdout: Vec::new(), stderr: format!("the witness {why}").into_bytes() }
    }
}

impl Transport for WithWitness {
    fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        if cmd.is_for_witness() { Ok(self.divert(cmd)) } else { self.node.exec(cmd) }
    }

    fn exec_all(&self, reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
        crate::node::batch::only_reads(reads)?;
        let (far, own): (Vec<Cmd>, Vec<Cmd>) = reads.iter().cloned().partition(Cmd::is_for_witness);
        let (own, far) = std::thread::scope(|scope| {
            let far = scope.spawn(|| far.iter().map(|read| self.divert(read)).collect::<Vec<_>>());
            (self.node.exec_all(&own), far.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
        });
        let (mut own, mut far) = (own?.into_iter(), far.into_iter());
        Ok(reads.iter().filter_map(|read| if read.is_for_witness() { far.next() } else { own.next() }).collect())
    }

    fn follow(&self, cmd: &Cmd, silence: Duration, line: &mut Line<'_>) -> Result<(), TransportError> {
        self.node.follow(cmd, silence, line)
    }

    fn reset(&self) {
        self.node.reset();
    }

    fn is_connected(&self) -> bool {
        self.node.is_connected()
    }

    fn clock_rate(&self) -> f64 {
        self.node.clock_rate()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Named(&'static str);

    impl Transport for Named {
        fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
            Ok(Output { stdout: format!("{} {}", self.0, cmd.shown()).into_bytes(), ..Output::default() })
        }

        fn exec_all(&self, reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
            reads.iter().map(|read| self.exec(read)).collect()
        }
    }

    #[test]
    fn each_read_goes_to_its_machine_and_a_lost_witness_fails_only_its_own() {
        let reads = [Cmd::read(["a"]), Cmd::read(["b"]).on_witness(), Cmd::read(["c"])];
        let through = |connect: Connect| {
            let outputs = WithWitness::new(Arc::new(Named("node")), connect).exec_all(&reads).expect("outputs");
            outputs.iter().map(|output| output.text() + &output.errors()).collect::<Vec<_>>()
        };
        assert_eq!(through(Box::new(|| Ok(Arc::new(Named("witness"))))), ["node a", "witness b", "node c"]);
        assert_eq!(
            through(Box::new(|| Err(TransportError::Unreachable("no route".to_owned())))),
            ["node a", "the witness cannot be reached: no route", "node c"]
        );
    }
}
