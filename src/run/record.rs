//! The record on a node (docs/node-record.md): which pair the node belongs to, what hapair created there, and which run
//! is working on the node.
//!
//! The record is read with the survey, before anything is changed. A run claims the record before its first change.

mod claim;
mod earlier;
mod install;

use crate::answers::Answers;
use crate::answers::design::Design;
use crate::answers::lab::MARKER;
use crate::exit;
use crate::node::{At, Cmd, Output};
use crate::run::failure::{Failure, refused};

pub use claim::{Claim, RENEWAL_INTERVAL as RENEWED_EVERY};
pub use earlier::wait_for_previous_run;
pub use install::Install;

/// Format version of the `record` file.
pub const FORMAT: u32 = 1;

/// After this many seconds without a renewal the owner of a lock counts as dead.
pub const DEAD_AFTER: u64 = 180;

const READ: &str = include_str!("record/read.sh");

/// The `record` file: which pair a node belongs to.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Membership {
    /// Name of the cluster.
    pub cluster: String,
    /// Id of the install; the same on both nodes.
    pub install: String,
    /// The node's own name.
    pub node: String,
    /// When the record was written.
    pub since: String,
}

/// The `lock` file: which run is working on a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeLock {
    /// Identifies the state folder that the run works from.
    pub owner: String,
    /// Process, host and start time of the run.
    pub who: String,
    /// Seconds since the lock was last renewed, by the node's own uptime.
    pub age: u64,
}

/// Everything in a node's record.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeRecord {
    /// Which pair the node belongs to; `None` if hapair has never changed the node.
    pub belongs: Option<Membership>,
    /// The format of the record, if it is newer than [`FORMAT`].
    pub newer: Option<u32>,
    /// The run that holds the node's lock.
    pub held: Option<NodeLock>,
    /// Device UUID of the DRBD metadata that hapair created on the node.
    pub drbd: Option<String>,
    /// Device UUID of the peer's DRBD metadata.
    pub peer: Option<String>,
    /// UUID of the file system.
    pub ocfs2: Option<String>,
    /// How many processes of hapair's write commands are running on the node. If no run is active, an interrupted run
    /// left them behind.
    pub orders: usize,
    /// The VMs whose disks are being written by a restore that runs on the node.
    pub restoring: Vec<String>,
    /// The VMs whose import has not been cut over.
    pub importing: Vec<String>,
    /// The node's markers of [`crate::pair::unfinished`] work, with their texts.
    pub unfinished: std::collections::BTreeMap<String, String>,
    /// Whether the node stores commands that its peer has missed.
    pub has_missed_work: bool,
    /// Whether the node is a throw-away machine of a rehearsal.
    pub lab: bool,
    /// Set if the node was installed without its peer, and the peer has not finished joining.
    pub single: Option<Single>,
    /// The design that the node's pair was installed with; `None` without a record.
    pub design: Option<Design>,
    /// The release of hapair whose install last set up the VMs' agent, or `unknown`; `None` on a node without hapair's cluster.
    pub release: Option<String>,
}

/// For a node that was installed alone, how far the peer has got with joining.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Single {
    /// The peer has never been in the cluster.
    Alone,
    /// The peer may be a cluster member, and may have copies of the data.
    Joining,
}

impl NodeRecord {
    /// Refuses answers that don't fit the node: a rehearsal's relaxed settings on a real server, an assumed design that
    /// differs from the installed design, or single-node settings on a pair.
    pub fn refuse_unfit_answers(&self, answers: &Answers, at: At) -> Result<(), Failure> {
        if answers.is_rehearsal() && !self.lab {
            let what =
                format!("--lab and HAPAIR_LAB are only for the machines of a rehearsal, but this one has no {MARKER}");
            return Err(refused(Some(answers.names()[at]), what, "leave out --lab, and unset HAPAIR_LAB"));
        }
        if answers.assumes_new_pair && self.design.is_some_and(|design| design != answers.design()) {
            let what = "the answers leave the layout or the hypervisor to the installed pair, and this node did not answer when \
                        hapair asked for them";
            return Err(refused(
                Some(answers.names()[at]),
                what.to_owned(),
                "it answers now: run the same command again",
            ));
        }
        if answers.is_single() && self.belongs.is_some() && self.single != Some(Single::Alone) {
            let what = format!("{} has joined already, and `later` would switch the fencing off", answers.names()[1]);
            return Err(refused(
                None,
                what,
                "delete `later` from the answers; for a node that is gone: hapair recover alone",
            ));
        }
        Ok(())
    }
}

/// The command that reads a node's record; `resource` is the DRBD resource.
pub fn read(resource: &str) -> Cmd {
    Cmd::read_sh(READ, [resource])
}

/// Parses the output of [`read`].
pub fn parse(output: &Output) -> NodeRecord {
    let text = output.text();
    let value = |key: &str| {
        text.lines()
            .find_map(|line| line.strip_prefix(key))
            .map(|value| value.trim().to_owned())
            .filter(|v| !v.is_empty())
    };
    let format: Option<u32> = value("record hapair-record=").and_then(|format| format.parse().ok());
    let of = |key: &str| value(&format!("record {key}=")).unwrap_or_default();
    let number = |key: &str| value(key).and_then(|number| number.parse::<u64>().ok()).unwrap_or(0);
    let uptime = number("uptime ");
    // If the node has rebooted since, the age is its uptime: a live owner would have renewed the lock after the boot.
    let age =
        if value("lock boot=") == value("boot ") { uptime.saturating_sub(number("lock uptime=")) } else { uptime };
    NodeRecord {
        newer: format.filter(|format| *format > FORMAT),
        belongs: format.filter(|format| *format <= FORMAT).map(|_| Membership {
            cluster: of("cluster"),
            install: of("install"),
            node: of("node"),
            since: of("since"),
        }),
        held: value("lock owner=").map(|owner| NodeLock { owner, who: value("lock who=").unwrap_or_default(), age }),
        drbd: value("drbd.made "),
        peer: value("drbd.peer "),
        ocfs2: value("ocfs2.made "),
        orders: text.lines().filter(|line| line.starts_with("order ")).count(),
        restoring: text.lines().filter_map(|line| line.strip_prefix("restoring ")).map(str::to_owned).collect(),
        importing: text.lines().filter_map(|line| line.strip_prefix("importing ")).map(str::to_owned).collect(),
        unfinished: text
            .lines()
            .filter_map(|line| line.strip_prefix("unfinished ")?.split_once(' '))
            .map(|(name, text)| (name.to_owned(), text.to_owned()))
            .collect(),
        has_missed_work: text.lines().any(|line| line == "missed"),
        single: value("record single=").map(|word| if word == "alone" { Single::Alone } else { Single::Joining }),
        design: format.map(|_| Design::stored(Some(&of("layout")), Some(&of("hypervisor")))),
        release: value("release "),
        lab: text.lines().any(|line| line == "lab"),
    }
}

/// What a run has to do according to the records of both nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Verdict {
    /// Id of the nodes' install, if this state folder has to adopt that install.
    pub adopt: Option<String>,
    /// Notes for the user.
    pub notes: Vec<String>,
}

/// Evaluates the records of both nodes for a run that may change something. `own` is the id of the state folder's
/// install, if there is one. `owner` identifies the state folder.
///
/// # Errors
/// A [`Failure`] if a node belongs to another pair (exit code 4), or another run is working on a node (7).
pub fn evaluate(
    answers: &Answers,
    records: &[NodeRecord; 2],
    own: Option<&str>,
    owner: &str,
) -> Result<Verdict, Failure> {
    let verdict = check_membership(answers, records, own)?;
    for (node, record) in answers.nodes.iter().zip(records) {
        if let Some(held) = record.held.as_ref().filter(|held| held.owner != owner && held.age < DEAD_AFTER) {
            return Err(locked(&node.name, &held.who, held.age));
        }
    }
    Ok(verdict)
}

/// Makes sure that each node belongs to this pair or to none.
pub fn check_membership(answers: &Answers, records: &[NodeRecord; 2], own: Option<&str>) -> Result<Verdict, Failure> {
    let names = answers.names();
    for (name, record) in names.iter().zip(records) {
        if let Some(format) = record.newer {
            let what = format!(
                "its record /var/lib/hapair/record has format {format}, written by a newer hapair; this version reads formats up to {FORMAT}"
            );
            return Err(refused(Some(name), what, "use the newer version"));
        }
        let Some(belongs) = &record.belongs else { continue };
        if belongs.cluster != answers.cluster {
            let what = format!(
                "it belongs to the cluster {} (since {}), not to {}",
                belongs.cluster, belongs.since, answers.cluster
            );
            return Err(refused(
                Some(name),
                what,
                "put the right machine into the answers; if this one has left that cluster for good, run `hapair undo` with the old answers",
            ));
        }
        if belongs.node != *name {
            let what =
                format!("this machine is {} of {}, but the answers say it is {name}", belongs.node, belongs.cluster);
            return Err(refused(Some(name), what, "correct `ssh` for both nodes in the answers"));
        }
    }
    let installs = records.each_ref().map(|record| record.belongs.as_ref().map(|belongs| belongs.install.as_str()));
    if let [Some(first), Some(second)] = installs
        && first != second
    {
        let what = format!(
            "{} and {} are not a pair: both belong to a cluster named {}, but they were installed separately ({} and {})",
            names[0],
            names[1],
            answers.cluster,
            short(first),
            short(second)
        );
        return Err(refused(None, what, "put the right machines into the answers"));
    }
    let theirs = installs[0].or(installs[1]);
    let mut verdict = Verdict::default();
    match (theirs, own) {
        (Some(theirs), Some(own)) if theirs != own => {
            let what = format!(
                "the nodes belong to another install of {} ({}) than this state folder does ({})",
                answers.cluster,
                short(theirs),
                short(own)
            );
            let next =
                "if they were reinstalled from somewhere else, take them over with an empty state folder: --state-dir";
            return Err(refused(None, what, next));
        }
        (Some(theirs), None) => {
            verdict.adopt = Some(theirs.to_owned());
            verdict.notes.push(format!(
                "{} was installed from another state folder: its id and keys are taken over from the nodes",
                answers.cluster
            ));
        }
        _ => {}
    }
    for at in At::BOTH {
        let (record, peer) = (&records[at], &records[at.peer()]);
        if record.belongs.is_none() && peer.belongs.is_some() && peer.peer.is_some() {
            verdict.notes.push(format!(
                "{} has no record of this install, but {} has: it was reinstalled, or its /var/lib/hapair was lost. hapair restores what is missing, and DRBD copies from {} to it, never the other way",
                names[at], names[at.peer()], names[at.peer()]
            ));
        }
    }
    Ok(verdict)
}

/// The failure for a node that another run has locked.
fn locked(node: &str, who: &str, age: u64) -> Failure {
    let what = format!("another run is working there: {who}; its last sign of life is {age} s old");
    let next =
        format!("wait for it, or stop it; the lock of a dead run expires {DEAD_AFTER} s after its last sign of life");
    Failure::new(exit::LOCKED, Some(node), what, &next)
}

fn short(id: &str) -> &str {
    id.get(..8).unwrap_or(id)
}

#[cfg(test)]
#[path = "record/tests.rs"]
mod tests;
