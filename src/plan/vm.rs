//! Changes to one VM of a pair in use: a plan of its own, of `command` actions, run and recorded like any other.

mod disk;
mod gone;
mod preconditions;

use crate::node::At;
use crate::pair::cluster::ClusterView;
use crate::pair::device::bytes;
use crate::pair::drbd::Device;
use crate::pair::lvm::Lvm;
use crate::pair::refusal::{Refusal, RefusalKind};
use crate::plan::action::command::{Command, nothing, script};
use crate::plan::action::wait::{Goal, Wait};
use crate::plan::action::{Action, Scope, join_ban};
use crate::plan::step::Step;
use crate::plan::{Plan, PlannedAction, PlannedStep};

pub use disk::is_label;
pub use gone::disk_is_gone;

const LOCATE: &str = include_str!("vm/locate.sh");
const MOVE: &str = include_str!("vm/move.sh");

/// Actions, each with its instances on both nodes.
type Instances = Vec<[Option<Action>; 2]>;

/// What the user wants to do with a VM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Wish {
    /// Start it.
    Start,
    /// Shut it down and keep it down.
    Stop,
    /// Move it to this node while it runs.
    Move(At),
    /// Take a snapshot of its disk with this name.
    Snapshot(String),
    /// Remove this snapshot.
    Forget(String),
    /// Roll its disk back to this snapshot.
    Rollback(String),
    /// Grow a disk, of which the first has the number 0, to this size in MiB.
    Grow(u32, u64),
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

/// A VM and its current state.
#[derive(Debug)]
pub struct Found<'a> {
    /// Its name.
    pub name: &'a str,
    /// Names of the nodes.
    pub nodes: [&'a str; 2],
    /// State of the cluster.
    pub view: ClusterView,
    /// Whether it runs under KVM, which has to be told when a disk has grown.
    pub kvm: bool,
    /// Seconds that the guest gets to shut down.
    pub shutdown_timeout: u64,
    /// `None` if its disks are files on the shared mount.
    pub disks: Option<Disks>,
}

fn refuse<T>(what: impl Into<String>, next: impl Into<String>) -> Result<T, Refusal> {
    Err(Refusal::new(RefusalKind::Preflight, what, next))
}

/// An action that runs on one node only.
fn on(at: At, command: &Command) -> Instances {
    let other = || nothing(command.title.clone());
    let instances = if at == At::First { [command.clone(), other()] } else { [other(), command.clone()] };
    vec![instances.map(|command| Some(Action::Command(command)))]
}

/// An action on the cluster: it runs once, no matter on which node.
fn once(command: Command) -> [Option<Action>; 2] {
    [Some(Action::Command(Command { scope: Scope::Pair, ..command })), None]
}

fn on_both(command: &Command) -> Instances {
    vec![[command.clone(), command.clone()].map(|command| Some(Action::Command(command)))]
}

/// A step that exists only for this plan.
fn step(title: String, instances: Instances) -> PlannedStep {
    let actions = instances.into_iter().enumerate();
    let actions =
        actions.map(|(index, instances)| PlannedAction { id: format!("{}-vm", index + 1), vm: None, instances });
    let step = Step { id: "vm".to_owned(), title, ..Step::default() };
    PlannedStep { step, skipped: None, actions: actions.collect() }
}

impl Found<'_> {
    /// The node that it runs on.
    pub fn runs_on(&self) -> Option<At> {
        let resource = self.view.resources.iter().find(|resource| resource.id == self.name)?;
        At::BOTH.into_iter().find(|at| resource.nodes.iter().any(|node| node == self.nodes[*at]))
    }

    /// Its snapshots: node and name.
    pub fn snapshots(&self) -> Vec<(At, &str)> {
        let Some(disks) = &self.disks else { return Vec::new() };
        let own = |at: At| disks.lvm[at].snapshots(self.name).map(move |label| (at, label));
        At::BOTH.into_iter().flat_map(own).collect()
    }

    /// Title of the plan.
    fn title(&self, wish: &Wish) -> String {
        let name = self.name;
        match wish {
            Wish::Start => format!("Start {name}"),
            Wish::Stop => format!("Shut {name} down"),
            Wish::Move(to) => format!("Move {name} to {}", self.nodes[*to]),
            Wish::Snapshot(label) => format!("Take the snapshot {label} of {name}"),
            Wish::Forget(label) => format!("Remove the snapshot {label} of {name}"),
            Wish::Rollback(label) => format!("Roll the disk of {name} back to {label}"),
            Wish::Grow(_, mib) => format!("Grow the disk of {name} to {}", bytes(mib << 20)),
        }
    }

    /// The plan. `run` is the unique id of the run.
    ///
    /// # Errors
    /// Why this is not possible now, and what to do about it.
    pub fn plan(&self, wish: &Wish, run: &str) -> Result<Plan, Refusal> {
        let instances = match wish {
            Wish::Start => self.start(),
            Wish::Stop => self.stop()?,
            Wish::Move(to) => self.move_to(*to)?,
            Wish::Snapshot(label) => self.snapshot(label)?,
            Wish::Forget(label) => self.forget(label)?,
            Wish::Rollback(label) => self.rollback(label, run)?,
            Wish::Grow(number, mib) => self.grow(*number, *mib)?,
        };
        Ok(Plan { steps: vec![step(self.title(wish), instances)], hash: run.to_owned() })
    }

    fn start(&self) -> Instances {
        const START: &str =
            "crm_resource --resource \"$1\" --meta --set-parameter target-role --parameter-value Started";
        const STARTED: &str =
            "[ \"$(crm_resource --resource \"$1\" --meta --get-parameter target-role 2>/dev/null)\" != Stopped ]";
        let told = script(format!("let the cluster run {}", self.name), START, STARTED, [self.name]);
        let wait = Wait {
            goal: Goal::Resources,
            nodes: self.nodes.map(str::to_owned),
            resources: vec![self.name.to_owned()],
            heals: Vec::new(),
            limit: 900,
        };
        vec![once(told), [Some(Action::Wait(wait)), None]]
    }

    fn stop(&self) -> Result<Instances, Refusal> {
        const STOP: &str =
            "crm_resource --resource \"$1\" --meta --set-parameter target-role --parameter-value Stopped";
        const STOPPED: &str = "[ -z \"$node\" ] && [ \"$(crm_resource --resource \"$1\" --meta --get-parameter target-role)\" = Stopped ]";
        self.refuse_full_pool("stopped")?;
        let stopped = format!("{LOCATE}{STOPPED}");
        let command = script(format!("shut {} down", self.name), STOP, &stopped, [self.name]);
        Ok(vec![once(Command { wait: self.shutdown_timeout + 700, ..command })])
    }

    fn move_to(&self, to: At) -> Result<Instances, Refusal> {
        let (name, target) = (self.name, self.nodes[to]);
        if self.runs_on().is_none() {
            return refuse(format!("{name} is not running"), format!("hapair vm start {name}"));
        }
        // A move that fails halfway costs the guest a restart.
        match self.view.node(target) {
            Some(node) if node.is_ready() && !node.standby && !node.maintenance => {}
            node => {
                let how = node.map_or("not in the cluster", |node| node.word());
                return refuse(format!("{target} can't take a VM now: it is {how}"), "`hapair status` says what to do");
            }
        }
        if let Some(ban) = self.view.bans.iter().find(|ban| ban.resource == name && ban.node == target) {
            let next = if ban.id.starts_with("drbd-fence-by-handler-") {
                format!("DRBD set it because the copy on {target} may be old; it goes away once that has caught up")
            } else if ban.id.starts_with(join_ban::PREFIX) {
                format!("finish the replacement of {target}: hapair install")
            } else {
                format!("if you set it yourself: crm_resource --clear --resource {name}")
            };
            return refuse(format!("{name} may not run on {target} (constraint {})", ban.id), next);
        }
        self.refuse_full_pool("moved")?;
        self.refuse_unreachable_storage(to)?;
        let there = format!("{LOCATE}[ \"$node\" = \"$2\" ]");
        let command = script(format!("move {name} to {target}"), MOVE, &there, [name, target, self.nodes[to.peer()]]);
        Ok(vec![once(Command { timeout: 12 * 3600, ..command })])
    }
}

#[cfg(test)]
mod tests;
