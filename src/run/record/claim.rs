//! The lock on each node, which allows one run at a time. It is renewed as long as the run lasts.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::{DEAD_AFTER, FORMAT, Install, locked};
use crate::answers::Answers;
use crate::exit;
use crate::node::{At, Cmd, Output, Pair};
use crate::run::cancel::Cancel;
use crate::run::failure::{Failure, failed, unreachable};
use crate::run::{audit, ticker};

const CLAIM: &str = include_str!("claim.sh");

/// How often a lock is renewed.
pub const RENEWAL_INTERVAL: Duration = Duration::from_secs(30);

/// What a run needs to claim both nodes.
pub struct Claim {
    pub pair: Pair,
    /// The run's progress, shown to other users: a percentage or `-`, then the current action. Each renewal sends the
    /// text to the nodes.
    pub doing: Arc<Mutex<String>>,
    /// Identifies the state folder and its machine: see [`Install::owner`].
    owner: String,
    /// Process, host, start time and command of the run.
    who: String,
    /// For each node, the record to write if the node has none.
    records: [String; 2],
    gone: Option<At>,
    taken: AtomicBool,
    lost: AtomicBool,
    /// Serialises renewal and release. A renewal that overlapped a release would find the lock gone.
    busy: Mutex<()>,
}

impl Claim {
    /// A claim that has not locked anything yet.
    pub fn new(pair: &Pair, answers: &Answers, install: &Install, owner: String, who: &str) -> Self {
        let [layout, hypervisor] = answers.design().words();
        let record = |at: At| {
            format!(
                "hapair-record={FORMAT}\ncluster={}\ninstall={}\nnode={}\npeer={}\nsince={}\nversion={}\nlayout={layout}\nhypervisor={hypervisor}\n{}",
                answers.cluster,
                install.id,
                answers.nodes[at].name,
                answers.nodes[at.peer()].name,
                jiff::Timestamp::now(),
                env!("CARGO_PKG_VERSION"),
                if answers.is_single() { "single=alone\n" } else { "" }
            )
        };
        Self {
            pair: pair.clone(),
            owner,
            who: who.replace('\n', " ").trim().to_owned(),
            records: At::BOTH.map(record),
            doing: Arc::default(),
            gone: None,
            taken: AtomicBool::new(false),
            lost: AtomicBool::new(false),
            busy: Mutex::new(()),
        }
    }

    /// Leaves out a node that is gone.
    #[must_use]
    pub fn without(self, gone: Option<At>) -> Self {
        Self { gone, ..self }
    }

    /// The lock command for one node. `what` is `claim`, `seize`, `renew` or `release`. The command exits with code 7
    /// if another run holds the lock.
    pub fn lock_command(&self, what: &str, at: At) -> Cmd {
        let (dead, doing) = (DEAD_AFTER.to_string(), self.doing.lock().map(|text| text.clone()).unwrap_or_default());
        Cmd::write_sh(CLAIM, [what, &self.owner, &self.who, &dead, &self.records[at], &doing])
            .timeout(Duration::from_secs(60))
    }

    /// Takes the locks by force. The run that held them stops at its next renewal. Ignores a node that can't be locked.
    pub fn seize(&self) {
        let results =
            At::both(|at| (self.gone != Some(at)).then(|| self.pair.at(at).exec(&self.lock_command("seize", at))));
        self.taken.store(results.iter().flatten().flatten().any(Output::ok), Ordering::SeqCst);
        self.announce();
    }

    /// Records in the nodes' audit logs that the run starts to make changes. Taking the locks does this too.
    pub fn announce(&self) {
        let nodes = At::BOTH.into_iter().filter(|at| self.gone != Some(*at)).map(|at| self.pair.at(at));
        audit::begin_changes(nodes.filter(|node| node.transport.is_connected()));
    }

    fn exclusive(&self) -> MutexGuard<'_, ()> {
        self.busy.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether this claim has locked the nodes.
    pub fn is_taken(&self) -> bool {
        self.taken.load(Ordering::SeqCst)
    }

    /// Runs the lock command on each node that has an open connection. After a failure, the user must not have to wait
    /// for an unreachable node: either the run's own work reconnects to that node, or the node's lock expires.
    fn where_connected(&self, what: &str) -> [Option<Output>; 2] {
        At::both(|at| {
            let node = self.pair.at(at);
            (self.gone != Some(at) && node.transport.is_connected())
                .then(|| node.exec(&self.lock_command(what, at)).ok())
                .flatten()
        })
    }

    /// Locks both nodes, and writes the record on each node that has none.
    pub fn take(&self) -> Result<(), Failure> {
        let results =
            At::both(|at| (self.gone != Some(at)).then(|| self.pair.at(at).exec(&self.lock_command("claim", at))));
        self.taken.store(true, Ordering::SeqCst);
        for (at, result) in At::BOTH.into_iter().zip(results) {
            let Some(result) = result else { continue };
            let name = &self.pair.at(at).name;
            let output = result.map_err(|lost| unreachable(name, &lost))?;
            match output.code {
                0 => {}
                7 => {
                    self.release();
                    let line = output.line();
                    let (age, who) = line.split_once(' ').unwrap_or(("0", &line));
                    return Err(locked(name, who, age.parse().unwrap_or(0)));
                }
                code => {
                    self.release();
                    let what = format!(
                        "its record in /var/lib/hapair can't be written (exit code {code}): {}",
                        output.errors().trim()
                    );
                    return Err(failed(Some(name), what, "free some space there, or make it writable"));
                }
            }
        }
        self.announce();
        Ok(())
    }

    /// Runs `work`, renews any locks that `work` takes, and releases the locks at the end.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 7 when another run has taken a node's lock in the meantime.
    pub fn during<T>(&self, cancel: &Cancel, work: impl FnOnce() -> T) -> Result<T, Failure> {
        let done = self.renewed_during(cancel, work);
        self.release();
        done
    }

    /// Like [`Claim::during`], but does not release the locks.
    pub fn renewed_during<T>(&self, cancel: &Cancel, work: impl FnOnce() -> T) -> Result<T, Failure> {
        let done = ticker::during(RENEWAL_INTERVAL, |_| self.renew(cancel), work);
        if self.lost.load(Ordering::SeqCst) {
            let what =
                "another run has taken over the nodes: a shutdown, or any run after this one gave no sign of life"
                    .to_owned();
            return Err(Failure::new(exit::LOCKED, None, what, "wait for it, then continue"));
        }
        Ok(done)
    }

    /// Renews the locks, if they are held. If another run has taken a lock, this run is interrupted.
    pub fn renew(&self, cancel: &Cancel) {
        let _alone = self.exclusive();
        // If a node does not answer right now (a reboot), its lock is not lost.
        let lost = |output: &Output| output.code == 7;
        if self.taken.load(Ordering::SeqCst) && self.where_connected("renew").iter().flatten().any(lost) {
            self.lost.store(true, Ordering::SeqCst);
            cancel.request();
        }
    }

    /// Releases the locks. On a node that can't be reached the lock expires.
    pub fn release(&self) {
        let _alone = self.exclusive();
        if self.taken.swap(false, Ordering::SeqCst) {
            self.where_connected("release");
        }
    }
}
