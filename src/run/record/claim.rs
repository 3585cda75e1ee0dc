//! The lock on each node, which allows one run at a time. It is renewed as long as the run lasts.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::{DEAD_AFTER, FORMAT, Install, locked};
use crate::answers::Answers;
use crate::exit;
use crate::node::{At, Cmd, Output, Pair};
use crate::run::cancel::Cancel;
use crate::run::failure::{Failure, failed, unreachable};
use crate::run::ticker;

const CLAIM: &str = include_str!("claim.sh");

/// How often a lock is renewed.
const EVERY: Duration = Duration::from_secs(30);

/// What a run needs to claim both nodes.
pub struct Claim<'a> {
    /// The nodes.
    pub pair: &'a Pair,
    /// Names and the cluster.
    pub answers: &'a Answers,
    /// Which install.
    pub install: &'a Install,
    /// Which state folder, on which machine: see [`Install::owner`].
    pub owner: String,
    /// Process, host, start time and command of the run.
    pub who: String,
    gone: Option<At>,
    taken: AtomicBool,
    lost: AtomicBool,
}

impl<'a> Claim<'a> {
    /// A claim that has not locked anything yet.
    pub fn new(pair: &'a Pair, answers: &'a Answers, install: &'a Install, owner: String, who: &str) -> Self {
        let who = who.replace('\n', " ").trim().to_owned();
        Self {
            pair,
            answers,
            install,
            owner,
            who,
            gone: None,
            taken: AtomicBool::new(false),
            lost: AtomicBool::new(false),
        }
    }

    /// Leaves out a node that is gone.
    #[must_use]
    pub fn without(self, gone: Option<At>) -> Self {
        Self { gone, ..self }
    }

    /// The command for one node; `what`: `claim`, `renew` or `release`. Exit code 7: another run holds the lock.
    pub fn order(&self, what: &str, at: At) -> Cmd {
        let node = |at: At| self.answers.nodes[at].name.as_str();
        let record = format!(
            "hapair-record={FORMAT}\ncluster={}\ninstall={}\nnode={}\npeer={}\nsince={}\nversion={}\n",
            self.answers.cluster,
            self.install.id,
            node(at),
            node(at.peer()),
            jiff::Timestamp::now(),
            env!("CARGO_PKG_VERSION")
        );
        let dead = DEAD_AFTER.to_string();
        Cmd::write_sh(CLAIM, [what, &self.owner, &self.who, &dead, &record]).timeout(Duration::from_secs(60))
    }

    /// Runs the command on each node with an open connection. A node that is away is reconnected by the run's own work, or its lock
    /// expires: after a failure the user must not wait for it.
    fn where_connected(&self, what: &str) -> [Option<Output>; 2] {
        At::both(|at| {
            let node = self.pair.at(at);
            (self.gone != Some(at) && node.transport.is_connected())
                .then(|| node.exec(&self.order(what, at)).ok())
                .flatten()
        })
    }

    /// Locks both nodes, and writes their records where there are none.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 7 when another run is working there, 5 when a node can't be reached.
    pub fn take(&self) -> Result<(), Failure> {
        let results = At::both(|at| (self.gone != Some(at)).then(|| self.pair.at(at).exec(&self.order("claim", at))));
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
        Ok(())
    }

    /// Runs `work`, renews the locks that it takes, and releases them at the end.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 7 when another run has taken over a node meanwhile, because this one gave no sign of life.
    pub fn during<T>(&self, cancel: &Cancel, work: impl FnOnce() -> T) -> Result<T, Failure> {
        let done = ticker::during(EVERY, |_| self.renew(cancel), work);
        self.release();
        if self.lost.load(Ordering::SeqCst) {
            let what = "another run has taken over the nodes because this one gave no sign of life".to_owned();
            return Err(Failure::new(exit::LOCKED, None, what, "wait for it, then continue"));
        }
        Ok(done)
    }

    /// Renews the locks, if they are taken. If another run has taken one, this run is interrupted.
    fn renew(&self, cancel: &Cancel) {
        // If a node does not answer right now (a reboot), its lock is not lost.
        let lost = |output: &Output| output.code == 7;
        if self.taken.load(Ordering::SeqCst) && self.where_connected("renew").iter().flatten().any(lost) {
            self.lost.store(true, Ordering::SeqCst);
            cancel.request();
        }
    }

    /// Releases the locks. On a node that can't be reached the lock expires.
    pub fn release(&self) {
        if self.taken.swap(false, Ordering::SeqCst) {
            self.where_connected("release");
        }
    }
}
