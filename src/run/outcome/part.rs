//! The parts of a drill: their names, how each is undone, and what is expected of the pair.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// A part of a drill. The parts are ordered from routine operations to the most severe faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Part {
    /// Move everything to the other node and back
    Migrate,
    /// Put a node in standby and take it out again
    Standby,
    /// Shut down a node cleanly
    Halt,
    /// Cut a node's power
    Power,
    /// Cause a kernel panic
    Panic,
    /// Cut Corosync's first link
    ClusterLink,
    /// Cut the link that DRBD and O2CB use
    ReplicationLink,
    /// Cut all links between the nodes
    BothLinks,
    /// Cut all links between the nodes, and cut off the BMCs
    FencingDead,
    /// Kill the service, the VMs, pacemakerd and corosync
    Kill,
    /// Detach the disk under DRBD
    DiskError,
    /// Cut either node's power in each phase of a live migration
    MovePower,
    /// Fill the main pool
    PoolFull,
}

impl Part {
    /// All parts, in order.
    pub fn all() -> impl Iterator<Item = Part> {
        Part::value_variants().iter().copied()
    }

    /// Whether the part can only run where each VM has its own mirror.
    pub fn needs_mirrors(self) -> bool {
        matches!(self, Part::MovePower | Part::PoolFull)
    }

    /// The part's name on the command line, such as `cluster-link`.
    pub fn id(self) -> &'static str {
        match self {
            Part::Migrate => "migrate",
            Part::Standby => "standby",
            Part::Halt => "halt",
            Part::Power => "power",
            Part::Panic => "panic",
            Part::ClusterLink => "cluster-link",
            Part::ReplicationLink => "replication-link",
            Part::BothLinks => "both-links",
            Part::FencingDead => "fencing-dead",
            Part::Kill => "kill",
            Part::DiskError => "disk-error",
            Part::MovePower => "move-power",
            Part::PoolFull => "pool-full",
        }
    }

    /// The part's title, for lists.
    pub fn title(self) -> &'static str {
        match self {
            Part::Migrate => "Move everything to the other node and back",
            Part::Standby => "Put a node in standby and take it out again",
            Part::Halt => "Shut down a node in order, and let it come back",
            Part::Power => "Cut a node's power",
            Part::Panic => "Make a node's kernel panic",
            Part::ClusterLink => "Cut Corosync's first link",
            Part::ReplicationLink => "Cut the link of DRBD and O2CB",
            Part::BothLinks => "Cut all links between the nodes",
            Part::FencingDead => "Cut all links between the nodes, and cut off the BMCs",
            Part::Kill => "Kill the service, the VMs, pacemakerd and corosync",
            Part::DiskError => "Detach the disk under DRBD",
            Part::MovePower => "Cut either node's power in each phase of a live migration",
            Part::PoolFull => "Fill the main pool on both nodes",
        }
    }

    /// Whether the part cuts links between the nodes. While the links are cut, the drill must not block on a node's
    /// response.
    pub fn cuts_links(self) -> bool {
        matches!(self, Part::ClusterLink | Part::ReplicationLink | Part::BothLinks | Part::FencingDead)
    }

    /// Whether a node may go down without a clean shutdown, so that the peer has to replay that node's file system
    /// journal.
    pub fn may_crash_a_node(self) -> bool {
        !matches!(self, Part::Migrate | Part::Standby | Part::Halt | Part::DiskError | Part::PoolFull)
    }

    /// Describes how the fault is undone.
    pub fn recovery_description(self) -> &'static str {
        match self {
            Part::Migrate => "the constraints are removed; in any case they expire after 30 minutes",
            Part::Standby => {
                "the node is taken out of standby; in any case a timer on the node does so after 15 minutes"
            }
            Part::Halt => "the node boots and joins the cluster, and DRBD copies what it missed",
            Part::Power => {
                "the node boots by itself or is switched on by fencing. A kernel reset that does not flush the disks is as close \
                 to a power failure as software gets: it does not lose what is in a disk's own cache"
            }
            Part::MovePower => "the node boots, and the constraints of the migration are removed",
            Part::PoolFull => {
                "the volumes that fill the pools are removed; in any case a timer on each node does so after 10 minutes"
            }
            Part::Panic => "fencing power cycles the node; a kernel with `panic=SECONDS` reboots by itself",
            Part::FencingDead => {
                "the filters are removed; in any case timers on the nodes do so, after 2 minutes for the links between the \
                 nodes and after 10 minutes for the BMCs"
            }
            Part::ClusterLink | Part::ReplicationLink | Part::BothLinks => {
                "the filter is removed; in any case a timer on the node does so after 10 minutes"
            }
            Part::Kill => {
                "the cluster restarts what was killed, or fences the node; the recorded failures are cleared at the end"
            }
            Part::DiskError => {
                "the disk is attached again and DRBD copies what it missed; in any case a timer on the node does so after 10 \
                 minutes"
            }
        }
    }

    /// What must happen for the part to pass, in addition to no write being lost and the pair becoming redundant again.
    pub fn expected(self) -> &'static str {
        match self {
            Part::Migrate => {
                "the service moves to the other node and back; VMs migrate live if the hypervisor supports it"
            }
            Part::Standby | Part::Halt => {
                "everything leaves the node first, no node is fenced, and the service continues on the other node"
            }
            Part::Power | Part::Panic => "the VMs fail over to the other node once the lost one is fenced",
            Part::ClusterLink => "with a second link nothing happens; without one, one node fences the other",
            Part::ReplicationLink => "one side stops writing before the two copies diverge: no split brain",
            Part::BothLinks => "one node fences the other, and the VMs fail over to it: no split brain",
            Part::FencingDead => "nothing fails over without a confirmation by hand: no split brain",
            Part::Kill => "the cluster restarts what was killed, or fences its node",
            Part::DiskError => "the service continues with the peer's disk",
            Part::MovePower => "each VM continues on the remaining node, and only there: no split brain",
            Part::PoolFull => "writes that need more space wait, and continue once there is some",
        }
    }
}

impl std::fmt::Display for Part {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.id())
    }
}

/// The requested parts, in order and without duplicates. If `only` is empty, the default parts for the pair. `mirrored`
/// means that each VM has its own mirror.
pub fn selected(only: &[Part], mirrored: bool) -> Vec<Part> {
    let usual = |part: &Part| match part {
        // Runs only when requested by name.
        Part::PoolFull => false,
        part => mirrored || !part.needs_mirrors(),
    };
    Part::all().filter(|part| if only.is_empty() { usual(part) } else { only.contains(part) }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_runs_once_and_in_order() {
        assert_eq!(selected(&[Part::Kill, Part::Migrate, Part::Kill], false), [Part::Migrate, Part::Kill]);
        assert_eq!([selected(&[], false).len(), selected(&[], true).len()], [11, 12]);
        for part in Part::all() {
            assert_eq!(serde_json::to_string(&part).unwrap(), format!("\"{}\"", part.id()));
        }
    }
}
