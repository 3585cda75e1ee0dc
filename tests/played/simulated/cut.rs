//! A connection lost during a command, an unresponsive node, or a changed host key must give exit code 5 and a clear
//! message, and running the command again must resume.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use hapair::exit;
use hapair::node::{At, Cmd, Effect, Node, Output, Pair, Transport, TransportError};
use hapair::run::cancel::Cancel;
use hapair::run::engine::{Ended, Engine};
use hapair::run::failure::Failure;
use hapair::run::journal::Journal;
use tempfile::TempDir;

use super::kill::run;
use super::model::Model;
use super::whole::ReferenceRun;
use super::{RESUME, folder, plan};

/// A transport to a simulated node that fails at write number `at`, before or after the write takes effect.
struct FailingTransport {
    inner: Arc<dyn Transport>,
    writes: AtomicUsize,
    at: usize,
    after: bool,
    lost: TransportError,
}

impl Transport for FailingTransport {
    fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        // A reboot always breaks the connection, so a lost connection is not a failure there.
        let ends = ["systemd-run", "stonith_admin --reboot", "the cluster link was cut for"];
        let reboots = |word: &String| ends.iter().any(|end| word.contains(end));
        if cmd.effect == Effect::Read || cmd.argv.iter().any(reboots) {
            return self.inner.exec(cmd);
        }
        let number = self.writes.fetch_add(1, Ordering::SeqCst);
        if number == self.at {
            if self.after {
                self.inner.exec(cmd)?;
            }
            return Err(self.lost.clone());
        }
        self.inner.exec(cmd)
    }

    fn exec_all(&self, reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
        if self.writes.load(Ordering::SeqCst) > self.at {
            return Err(self.lost.clone());
        }
        self.inner.exec_all(reads)
    }
}

/// Runs these steps with a connection to one node that fails at write `at`. Returns `None` if the run has fewer writes.
fn broken(
    model: &Model,
    steps: Option<&[&str]>,
    node: At,
    at: usize,
    after: bool,
    lost: &TransportError,
) -> Option<(Failure, TempDir)> {
    let mut pair = model.pair();
    let inner = Arc::clone(&pair.at(node).transport);
    let breaks = FailingTransport { inner, writes: AtomicUsize::new(0), at, after, lost: lost.clone() };
    let name = pair.at(node).name.clone();
    pair = Pair(match node {
        At::First => [Node { name, transport: Arc::new(breaks) }, pair.at(At::Second).clone()],
        At::Second => [pair.at(At::First).clone(), Node { name, transport: Arc::new(breaks) }],
    });
    let state = folder();
    let (journal, _) = Journal::open(state.path(), "xencluster").unwrap();
    let (sink, cancel) = (Mutex::new(journal), Cancel::default());
    let ended = Engine::new(&pair, &sink, &cancel, RESUME.to_owned()).run(&model.plan, steps);
    ended.err().map(|failure| (*failure, state))
}

/// Each step is tested from its own start, with all earlier steps already applied.
#[test]
fn cut_at_every_order_before_and_after_its_effect() {
    let plan = plan();
    let fresh = Model::new(&plan);
    let whole = ReferenceRun::new(&fresh, &plan);
    let mut cuts = 0;
    for node in At::BOTH {
        let mut orders = 0;
        for (step, world) in &whole.begins {
            for at in 0.. {
                let model = fresh.in_state(world);
                // Each write is cut on only one side of its effect; the kill matrix covers the other side.
                let dropped = TransportError::Dropped("broken pipe".to_owned());
                let cut = broken(&model, Some(&[step]), node, at, orders % 2 == 0, &dropped);
                let Some((failure, state)) = cut else { break };
                assert_eq!(failure.exit, exit::UNREACHABLE, "{failure}");
                assert!(failure.to_string().contains(RESUME), "{failure}");
                whole.assert_resumes(
                    &model,
                    &plan,
                    state.path(),
                    false,
                    &format!("cut at order {at} of {step} on {node:?}"),
                );
                orders += 1;
            }
        }
        assert!(orders > 20);
        cuts += orders;
    }
    println!("connection cut in mid-command on simulated nodes: {cuts} of {cuts} resumed to the same end state");
    assert!(cuts > 50);
}

#[test]
fn silence_and_a_changed_host_key_are_told_apart() {
    let plan = plan();
    for (lost, words) in [
        (
            TransportError::Unreachable("192.0.2.2: connection timed out".to_owned()),
            ["cannot be reached", "answers SSH"],
        ),
        (TransportError::HostKey("it is SHA256:x, and SHA256:y is known".to_owned()), ["host key", "console"]),
        (TransportError::Auth("Permission denied (publickey)".to_owned()), ["refuses the login", "ssh-copy-id"]),
    ] {
        let model = Model::new(&plan);
        let (failure, state) = broken(&model, None, At::Second, 3, false, &lost).unwrap();
        assert_eq!(failure.exit, exit::UNREACHABLE);
        assert_eq!(failure.node.as_deref(), Some("node2"));
        let text = failure.to_string();
        assert!(words.iter().all(|word| text.contains(word)), "{text}");
        assert!(matches!(run(&model, &plan, state.path(), None).0, Some(Ended::Done { .. })));
    }
}
