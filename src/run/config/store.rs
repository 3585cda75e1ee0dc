//! The revisions on both nodes: finds the current revision, and copies missing revisions to a node.

use std::collections::BTreeSet;
use std::time::Duration;

use super::revision::{Damaged, Forget, Revision, number};
use crate::answers::design::Design;
use crate::node::{At, Cmd, Node, Output, Pair, TransportError};
use crate::run::failure::{Failure, failed, refused, unreachable};

/// The folder of the revisions on each node.
pub const FOLDER: &str = "/etc/hapair/config";

const READ: &str = include_str!("read.sh");
const WRITE: &str = include_str!("write.sh");
/// Passed to [`WRITE`] instead of a parent's name, to rewrite an existing revision.
const IN_PLACE: &str = "in-place";

/// The revisions stored on one node.
#[derive(Debug, Clone, Default)]
pub struct Replica {
    /// The node's name according to the node record.
    pub node: Option<String>,
    /// The design of the pair that the node is or was part of, according to the node record or the installed software.
    found_design: Option<Design>,
    /// The names of the revisions, oldest first.
    names: Vec<String>,
    /// The revisions that were read and are usable, oldest first.
    revisions: Vec<Revision>,
    /// Why the last revision is unusable, and whether an intact copy would fix that.
    flaw: Option<(String, bool)>,
}

impl Replica {
    /// The read command for [`Replica::parse`]. Reads all revisions, or only the last one.
    pub fn read(all: bool) -> Cmd {
        Cmd::read_sh(READ, [if all { "all" } else { "last" }]).secret(true).timeout(Duration::from_secs(30))
    }

    /// Parses the output of [`Replica::read`].
    pub fn parse(output: &Output) -> Self {
        let (text, mut replica) = (output.text(), Self::default());
        let mut parts = text.split("\nrevision ");
        let facts = parts.next().unwrap_or_default();
        let fact = |name: &str| facts.lines().find_map(|line| line.strip_prefix(name));
        replica.node = fact("node ").map(str::to_owned);
        replica.found_design =
            fact("node ").or(fact("layout ")).map(|_| Design::stored(fact("layout "), fact("hypervisor ")));
        for part in parts {
            let (name, file) = part.split_once('\n').unwrap_or((part, ""));
            replica.names.push(name.to_owned());
            replica.flaw = match Revision::parse(name, file.trim_end()) {
                Ok(revision) => {
                    replica.revisions.push(revision);
                    None
                }
                Err(why) => Some((format!("{FOLDER}/{name}.json {why}"), why.is::<Damaged>())),
            };
        }
        replica
    }

    /// The node's last revision, if it is usable.
    pub fn head(&self) -> Option<&Revision> {
        self.revisions.last().filter(|_| self.flaw.is_none())
    }

    /// The design that the node is bound to; `None` if the node can be used for any design.
    pub fn design(&self) -> Option<Design> {
        self.head().map(Revision::design).or(self.found_design)
    }

    /// Why there is no [`Replica::head`] although the node has revisions.
    pub fn flaw(&self) -> Option<&str> {
        self.flaw.as_ref().map(|(what, _)| what.as_str())
    }

    /// The revision names, except for a damaged last revision.
    fn intact(&self) -> &[String] {
        &self.names[..self.names.len() - usize::from(matches!(self.flaw, Some((_, true))))]
    }
}

/// The revisions of the nodes that responded.
#[derive(Debug, Clone, Default)]
pub struct Store {
    names: [String; 2],
    replicas: [Option<Replica>; 2],
}

impl Store {
    /// Queries both nodes in parallel. Also returns the error for each node that did not respond.
    pub fn read(pair: &Pair, cluster: &str, all: bool) -> (Self, [Option<TransportError>; 2]) {
        let replies = At::both(|at| pair.at(at).exec(&Replica::read(all)));
        // Ignore the revisions of another pair. The check of the node records refuses such a node.
        let is_ours = |replica: &Replica| replica.head().is_none_or(|head| head.content.cluster == cluster);
        let replicas = replies.each_ref().map(|reply| reply.as_ref().ok().map(Replica::parse).filter(is_ours));
        let lost = At::BOTH.map(|at| replies[at].as_ref().err().filter(|_| pair.absent() != Some(at)).cloned());
        (Self { names: pair.0.each_ref().map(|node| node.name.clone()), replicas }, lost)
    }

    fn each(&self) -> impl Iterator<Item = (At, &Replica)> {
        At::BOTH.into_iter().filter_map(|at| Some((at, self.replicas[at].as_ref()?)))
    }

    /// The node with the latest revision that can be used.
    fn leader(&self) -> Option<(At, &Replica, &Revision)> {
        let usable = self.each().filter_map(|(at, replica)| Some((at, replica, replica.head()?)));
        usable.max_by_key(|(_, _, head)| (head.number(), head.content.time))
    }

    /// The current revision; `None` for a pair that stores none yet.
    pub fn head(&self) -> Option<&Revision> {
        self.leader().map(|(_, _, head)| head)
    }

    /// The pair's design; `None` if no responding node is bound to a design.
    pub fn design(&self) -> Option<Design> {
        self.head().map(Revision::design).or_else(|| self.each().find_map(|(_, replica)| replica.design()))
    }

    /// Whether every node has answered. `is_single`: the second node has not joined yet.
    pub fn has_all_nodes(&self, is_single: bool) -> bool {
        self.replicas[At::First].is_some() && (is_single || self.replicas[At::Second].is_some())
    }

    /// The node that did not respond, if its peer has a configuration.
    pub fn unresponsive_node(&self) -> Option<At> {
        At::BOTH.into_iter().find(|at| self.replicas[*at].is_none() && self.head().is_some())
    }

    /// The revisions that were read, oldest first.
    pub fn history(&self) -> &[Revision] {
        self.leader().map_or(&[], |(_, replica, _)| &replica.revisions)
    }

    /// The failure to report if adding a revision would lose an existing one. Histories are never merged.
    pub fn conflict(&self) -> Option<Failure> {
        let leading = self.leader().map_or(&[][..], |(_, replica, _)| &replica.names);
        let (at, other) = self.each().find(|(_, replica)| !leading.starts_with(&replica.names))?;
        let name = &self.names[at];
        if let Some((what, is_damaged)) = &other.flaw {
            let next = if *is_damaged { "move that file away; the revision before it then counts" } else { "" };
            return Some(refused(Some(name), what.clone(), next));
        }
        let ends =
            self.each().filter_map(|(at, it)| Some(format!("\n  {}: {}", self.names[at], it.head()?.describe())));
        let what = format!("the nodes have different histories of the configuration:{}", ends.collect::<String>());
        let next = format!(
            "on the node whose changes are to be dropped: mv {FOLDER} {FOLDER}.dropped; then run hapair install"
        );
        Some(refused(None, what, &next))
    }

    /// The node that responded but lacks revisions.
    pub fn behind(&self) -> Option<At> {
        let (_, leader, _) = self.leader().filter(|_| self.conflict().is_none())?;
        self.each().find(|(_, replica)| replica.intact() != leader.names).map(|(at, _)| at)
    }

    /// Removes secrets that are no longer in use from the earlier revisions that were read, and returns the numbers of
    /// the affected revisions. Needs no lock, because nothing else writes to earlier revisions.
    pub fn forget_secrets(&self, pair: &Pair, what: Forget, dry_run: bool) -> Result<BTreeSet<u64>, Failure> {
        let mut changed = BTreeSet::new();
        for (at, replica) in self.each() {
            let Some((head, earlier)) = replica.revisions.split_last() else { continue };
            for revision in earlier {
                let Some(file) = revision.without_replaced_secrets(head, what) else { continue };
                if !dry_run {
                    write(pair.at(at), &revision.name, Some(IN_PLACE), &file)?;
                }
                changed.insert(revision.number());
            }
        }
        Ok(changed)
    }

    /// Copies missing revisions to the node that is behind, and returns a note for the user. The caller must hold the
    /// nodes' lock.
    pub fn catch_up(&self, pair: &Pair) -> Result<Option<String>, Failure> {
        let Some(at) = self.behind() else { return Ok(None) };
        let (source, target) = (pair.at(at.peer()), pair.at(at));
        let all = Replica::parse(&source.exec(&Replica::read(true)).map_err(|lost| unreachable(&source.name, &lost))?);
        let has = self.replicas[at].as_ref().map_or(0, |replica| replica.intact().len());
        for (index, name) in all.names.iter().enumerate().skip(has) {
            // A damaged old revision must not block the later ones. The target gets a damaged revision of that name
            // too.
            let line = all.revisions.iter().find(|it| it.name == *name).map_or("", |it| &it.line);
            write(target, name, index.checked_sub(1).map(|before| all.names[before].as_str()), line)?;
        }
        let last = all.names.last().map_or(0, |name| number(name));
        Ok(Some(format!("{} has got the configuration up to revision {last} from {}", target.name, source.name)))
    }
}

/// Adds a revision to one node after the other. The revision takes effect once the first node has stored it. The caller
/// must hold the nodes' lock.
pub fn add(pair: &Pair, revision: &Revision) -> Result<(), Failure> {
    pair.present()
        .try_for_each(|(_, node)| write(node, &revision.name, revision.content.parent.as_deref(), &revision.line))
}

fn write(node: &Node, name: &str, parent: Option<&str>, line: &str) -> Result<(), Failure> {
    let file = format!("{line}\n");
    let order =
        Cmd::write_sh(WRITE, [name, parent.unwrap_or_default(), &file.len().to_string()]).stdin(file).secret(true);
    let output = node.exec(&order).map_err(|lost| unreachable(&node.name, &lost))?;
    if !output.ok() {
        let what = format!("revision {} can't be written to {FOLDER}: {}", number(name), output.errors().trim());
        return Err(failed(Some(&node.name), what, "free some space there, or make it writable"));
    }
    Ok(())
}
