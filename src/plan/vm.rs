//! Operations on one VM of a running pair: their parameters and preconditions. Their steps are in `steps/operations`.

mod disk;
mod gone;
mod pool;
mod preconditions;
mod volumes;

use serde_json::json;

use crate::node::At;
use crate::pair::cluster::ClusterView;
use crate::pair::drbd::Device;
use crate::pair::lvm::{Lvm, Volume};
use crate::pair::refusal::{Refusal, RefusalKind};
use crate::pair::unfinished::BEHIND;
use crate::plan::action::join_ban;
use crate::plan::operation::{Invocation, run_id};
use crate::plan::variables::{backing, mirror};

pub use disk::is_label;
pub use gone::{delete_disk_plan, disk_exists_query};

/// For `--ignore`: the check that keeps space in the pool free.
pub const POOL_RESERVE: &str = "pool-reserve";

/// What the user wants to do with a VM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VmOperation {
    Start,
    /// Shut the VM down and keep it stopped.
    Stop,
    /// Power the VM off without a shutdown, and keep it stopped.
    PowerOff,
    /// Stop the VM if it is running, then start it.
    Restart {
        /// Power the VM off instead of shutting it down.
        force: bool,
    },
    /// Live-migrate the VM to this node.
    Move(At),
    /// Take a snapshot with this name.
    Snapshot(String),
    /// Remove this snapshot.
    RemoveSnapshot(String),
    /// Roll the VM's disks back to this snapshot.
    Rollback(String),
    /// Grow the disk with this number (counted from 0) to this size in MiB.
    Grow(u32, u64),
}

impl VmOperation {
    /// The word after `hapair vm`.
    pub fn verb(&self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Stop | Self::PowerOff => "stop",
            Self::Restart { .. } => "restart",
            Self::Move(_) => "move",
            Self::Snapshot(_) | Self::RemoveSnapshot(_) => "snapshot",
            Self::Rollback(_) => "rollback",
            Self::Grow(..) => "grow",
        }
    }

    /// Whether the operation changes the VM's disks, and so needs every node that is in the cluster.
    pub fn changes_disks(&self) -> bool {
        matches!(self, Self::Snapshot(_) | Self::Rollback(_) | Self::Grow(..))
    }
}

/// The disks of a VM that has a mirror of its own, as both nodes see them.
#[derive(Debug, Clone, Default)]
pub struct Disks {
    /// Minor number of the first DRBD device.
    pub minor: u32,
    /// Numbers of the DRBD volumes, in order.
    pub volumes: Vec<u32>,
    /// State of each volume's DRBD device on each node.
    pub drbd: [Vec<Option<Device>>; 2],
    /// Contents of the LVM pool on each node.
    pub lvm: [Lvm; 2],
}

impl Disks {
    /// The volumes under the VM's mirror on a node. A volume in a pool that has failed is missing.
    pub fn backing<'a>(&'a self, vm: &'a str, at: At) -> impl Iterator<Item = &'a Volume> {
        self.volumes.iter().filter_map(move |number| self.lvm[at].volume(&backing(vm, *number)))
    }

    /// The pools of the VM's disks on a node, with one item for each disk.
    pub fn pools<'a>(&'a self, vm: &'a str, at: At) -> impl Iterator<Item = &'a Volume> {
        self.backing(vm, at).filter_map(move |volume| self.lvm[at].pool(&volume.pool))
    }
}

/// A VM and its current state.
#[derive(Debug)]
pub struct VmState<'a> {
    pub name: &'a str,
    /// Names of the nodes.
    pub nodes: [&'a str; 2],
    /// State of the cluster.
    pub view: ClusterView,
    /// The node that `view` was read from. Cluster commands run on this node.
    pub cluster_node: At,
    /// The node that can't be reached.
    pub absent: Option<At>,
    /// Whether the check [`POOL_RESERVE`] applies.
    pub keep_reserve: bool,
    /// Whether the VM runs under KVM, which has to be notified when a disk has grown.
    pub kvm: bool,
    /// Seconds that the guest gets to shut down.
    pub shutdown_timeout: u64,
    /// `None` if the VM's disks are files on the shared mount.
    pub disks: Option<Disks>,
}

/// The operation that live-migrates a resource from `host` to `to`.
pub fn move_invocation(vm: &str, nodes: [&str; 2], host: At, to: At) -> Invocation {
    let (node, host, peer) = (nodes[to], nodes[host], nodes[to.peer()]);
    Invocation::new("vm-move", json!({"vm": vm, "node": node, "host": host, "peer": peer, "run": run_id()}))
}

fn refuse<T>(what: impl Into<String>, next: impl Into<String>) -> Result<T, Refusal> {
    Err(Refusal::new(RefusalKind::Preflight, what, next))
}

impl VmState<'_> {
    /// The node that the VM runs on.
    pub fn runs_on(&self) -> Option<At> {
        let resource = self.view.resources.iter().find(|resource| resource.id == self.name)?;
        At::BOTH.into_iter().find(|at| resource.nodes.iter().any(|node| node == self.nodes[*at]))
    }

    /// The nodes that can be reached.
    pub fn present(&self) -> impl Iterator<Item = At> + use<> {
        let absent = self.absent;
        At::BOTH.into_iter().filter(move |at| absent != Some(*at))
    }

    /// The VM's snapshots, each as node and name.
    pub fn snapshots(&self) -> Vec<(At, &str)> {
        let Some(disks) = &self.disks else { return Vec::new() };
        let own = |at: At| disks.lvm[at].snapshots(self.name).map(move |label| (at, label));
        At::BOTH.into_iter().flat_map(own).collect()
    }

    /// Checks the preconditions, and works out the variables of the operation's file.
    ///
    /// # Errors
    /// A refusal that explains why the operation is not possible now, and what to do about it.
    pub fn prepare(&self, operation: &VmOperation) -> Result<Invocation, Refusal> {
        let invocation = match operation {
            VmOperation::Start => self.start(),
            VmOperation::Stop => self.stop(),
            VmOperation::PowerOff => self.power_off(),
            VmOperation::Restart { force } => self.restart(*force),
            VmOperation::Move(to) => self.move_to(*to),
            VmOperation::Snapshot(label) => self.snapshot(label),
            VmOperation::RemoveSnapshot(label) => self.remove_snapshot(label),
            VmOperation::Rollback(label) => self.rollback(label),
            VmOperation::Grow(number, mib) => self.grow(*number, *mib),
        }?;
        Ok(invocation.with(json!({
            "vm": self.name,
            "mirror": mirror(self.name),
            "kvm": self.kvm,
            "absent": self.absent.map_or("", |at| self.nodes[at]),
            "cluster_node": self.nodes[self.cluster_node],
        })))
    }

    fn start(&self) -> Result<Invocation, Refusal> {
        let offline = |at: &At| self.view.node(self.nodes[*at]).is_none_or(|node| !node.online);
        if let Some(lost) = self.absent.filter(offline).filter(|lost| self.runs_on() != Some(lost.peer())) {
            if !self.view.quorum {
                let [lost, survivor] = [lost, lost.peer()].map(|at| self.nodes[at]);
                return refuse(
                    format!("without {lost} the cluster has no quorum, and starts nothing"),
                    format!("switch {lost} on; if it won't come back soon: hapair recover alone {survivor}"),
                );
            }
            self.refuse_unfenced(lost)?;
            self.refuse_unavailable(lost.peer())?;
        }
        Ok(Invocation::new("vm-start", json!({})))
    }

    fn stop(&self) -> Result<Invocation, Refusal> {
        self.refuse_full_pool("stopped")?;
        if let Some(host) = self.runs_on() {
            self.refuse_unfenced(host)?;
        }
        Ok(Invocation::new("vm-stop", json!({"limit": self.shutdown_timeout + 700})))
    }

    fn power_off(&self) -> Result<Invocation, Refusal> {
        let (mut invocation, host) = (self.stop()?, self.runs_on());
        self.refuse_unmanaged()?;
        if let Some(host) = host.filter(|host| self.absent == Some(*host)) {
            let what = format!("{} runs on {}, which can't be reached", self.name, self.nodes[host]);
            return refuse(
                what,
                format!("run this there, or let the cluster shut it down: hapair vm stop {}", self.name),
            );
        }
        "vm-power-off".clone_into(&mut invocation.name);
        // A stop that has already begun may belong to a restart, whose start must not be undone.
        let begins_stop =
            host.is_none() || !self.view.resources.iter().any(|it| it.id == self.name && it.is_target_stopped());
        Ok(invocation.with(json!({"host": host.map_or("", |host| self.nodes[host]), "begins_stop": begins_stop})))
    }

    fn restart(&self, force: bool) -> Result<Invocation, Refusal> {
        self.refuse_unmanaged()?;
        self.start()?;
        let mut invocation = if force { self.power_off() } else { self.stop() }?;
        let runs = self.runs_on().is_some();
        "vm-restart".clone_into(&mut invocation.name);
        Ok(invocation.with(json!({"shuts_down": runs && !force, "cuts_power": runs && force, "begins_stop": true})))
    }

    fn refuse_unmanaged(&self) -> Result<(), Refusal> {
        if self.view.resources.iter().any(|resource| resource.id == self.name && !resource.managed) {
            let what = format!("the cluster does not manage {} now, so it would neither stop nor start it", self.name);
            return refuse(what, "`hapair status` says what to do");
        }
        Ok(())
    }

    fn refuse_unfenced(&self, at: At) -> Result<(), Refusal> {
        let (name, node) = (self.name, self.nodes[at]);
        if self.view.node(node).is_some_and(|node| node.unclean) {
            let what = format!("{node} has not been fenced yet, so {name} may still run there");
            return refuse(what, "`hapair status` says what to do");
        }
        Ok(())
    }

    fn move_to(&self, to: At) -> Result<Invocation, Refusal> {
        let name = self.name;
        let Some(host) = self.runs_on() else {
            return refuse(format!("{name} is not running"), format!("hapair vm start {name}"));
        };
        // With OCFS2, a live migration that fails halfway restarts the guest.
        self.refuse_unavailable(to)?;
        self.refuse_full_pool("moved")?;
        self.refuse_unreachable_storage(to)?;
        Ok(move_invocation(name, self.nodes, host, to))
    }

    /// Refuses a node on which the cluster would not run the VM.
    fn refuse_unavailable(&self, at: At) -> Result<(), Refusal> {
        let (name, target) = (self.name, self.nodes[at]);
        match self.view.node(target) {
            Some(node) if node.is_ready() && !node.standby && !node.maintenance => {}
            node => {
                let how = node.map_or("not in the cluster", |node| node.state_label());
                return refuse(format!("{target} can't take a VM now: it is {how}"), "`hapair status` says what to do");
            }
        }
        if let Some(ban) = self.view.bans.iter().find(|ban| ban.resource == name && ban.node == target) {
            let next = if ban.id.starts_with("drbd-fence-by-handler-") {
                format!("DRBD set it because the copy on {target} may be old; it goes away once that has caught up")
            } else if ban.id == BEHIND {
                format!(
                    "{target} first applies what was changed while it was down; `hapair status` shows how far that is"
                )
            } else if ban.id.starts_with(join_ban::PREFIX) {
                format!("finish the replacement of {target}: hapair install")
            } else {
                format!("if you set it yourself: crm_resource --clear --resource {name}")
            };
            return refuse(format!("{name} may not run on {target} (constraint {})", ban.id), next);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
