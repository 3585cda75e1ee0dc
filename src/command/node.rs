//! `hapair node`: planned work on one node. This module checks the preconditions; the steps are in `steps/operations`.

use anyhow::Result;
use serde_json::json;

use super::operation::{Operation, Options, Runner, hand_over, node_named};
use crate::answers::{Answers, Layout, Start};
use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::problem::Kind;
use crate::features;
use crate::node::At;
use crate::pair::cluster::ClusterView;
use crate::pair::drbd::mirror::{Mirror, Replica};
use crate::pair::drbd::{DiskState, Role};
use crate::plan::operation::Invocation;
use crate::run::failure::{Failure, refused, unreachable};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// The precondition that each VM can be live-migrated.
pub const LIVE_MIGRATION: &str = "live-migration";
pub(super) const MEMORY_SHORT: &str = "memory-short";
const RESYNC: &str = "resync";

/// The preconditions that `--ignore` can waive. None of them protects data.
pub fn checks() -> Vec<&'static str> {
    let of_features = features::ALL.iter().filter_map(|feature| Some(feature.node_check?.0));
    [LIVE_MIGRATION, MEMORY_SHORT, RESYNC].into_iter().chain(of_features).collect()
}

const SEE_STATUS: &str = "`hapair status` says what to do";

/// What to do with a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeOperation {
    /// Migrate the node's VMs away, and keep the node in standby.
    Drain,
    /// End the standby, and wait for the resync.
    Resume,
    /// Drain, reboot and resume the node.
    Reboot,
}

/// Runs the operation, and returns the exit code.
pub fn run(setup: &Setup, name: &str, request: NodeOperation, options: &Options<'_>) -> Result<u8> {
    let at = node_named(&setup.answers, name)?;
    let (verb, needs) = match request {
        NodeOperation::Drain => ("drain", RequiredNodes::Both("a node is drained only while both are up")),
        NodeOperation::Resume => ("resume", RequiredNodes::Either),
        NodeOperation::Reboot => ("reboot", RequiredNodes::Both("a node is rebooted only while both are up")),
    };
    if request == NodeOperation::Reboot && setup.local() == Some(at) {
        hand_over::check(setup, at)?;
        if !options.dry_run {
            return hand_over::run(setup, &["node", "reboot", name], options);
        }
    }
    let runner = Runner::begin(setup, &format!("node {verb} {name}"), options)?;
    let session = runner.live(&Setup::connect_available, needs)?;
    let status = ClusterStatus::query(&setup.answers, &session.pair);
    let (invocation, ignored) = prepare(setup, &status, at, request, &format!("node-{verb}"))?;
    runner.execute(&session, Operation { preview: ignored, ..Operation::load(setup, &invocation)? })
}

/// Checks the preconditions of a request. Returns the invocation of `file` with the variables for its steps, and the
/// warnings: the findings that `--ignore` has waived, and the jobs that a reboot would abort.
pub(crate) fn prepare(
    setup: &Setup,
    status: &ClusterStatus,
    at: At,
    request: NodeOperation,
    file: &str,
) -> Result<(Invocation, Option<String>), Failure> {
    let [name, peer] = [at, at.peer()].map(|at| setup.answers.names()[at]);
    status.nodes[at].as_ref().map_err(|lost| unreachable(name, lost))?;
    let view = status.view.as_ref().ok_or_else(|| refusal("the cluster does not answer on either node".to_owned()))?;
    if view.maintenance || view.node(name).is_some_and(|node| node.maintenance) {
        return Err(refusal("in maintenance mode the cluster neither starts nor moves anything".to_owned()));
    }
    let mut checks = Preconditions { setup, status, view, at, name, peer, ignored: Vec::new() };
    let vms = if request == NodeOperation::Resume { Vec::new() } else { checks.drain()? };
    for (_, check) in features::ALL.iter().filter_map(|feature| feature.node_check) {
        check(&mut checks, request)?;
    }
    let minors = if request == NodeOperation::Drain { None } else { checks.resync()? };
    if request == NodeOperation::Reboot {
        let jobs =
            status.nodes[at].iter().flat_map(|node| node.notes.keys()).filter_map(|note| note.strip_prefix("job-"));
        let warning = |vm| {
            format!(
                "warning: a backup or restore of {vm} is running on {name}; the restart ends it, and it has to be begun again"
            )
        };
        checks.ignored.extend(jobs.map(warning));
    }
    let first = mirrors_in_standby(&setup.answers);
    let variables = json!({
        "node": name,
        "peer": peer,
        "vms": vms.join(" "),
        // Only hapair's own resource agent can migrate a guest without the cluster.
        "movable": if setup.answers.storage.layout == Layout::DrbdPerVm { vms.join(" ") } else { String::new() },
        "evacuation": setup.answers.evacuation_time(),
        "resync": minors.is_some(),
        "resync_first": minors.is_some() && first,
        "resync_last": minors.is_some() && !first,
        "minors": minors.unwrap_or_default().join(" "),
    });
    Ok((Invocation::new(file, variables), (!checks.ignored.is_empty()).then(|| checks.ignored.join("\n"))))
}

/// Whether DRBD keeps running on a node in standby.
pub(super) fn mirrors_in_standby(answers: &Answers) -> bool {
    answers.storage.layout == Layout::DrbdPerVm || answers.storage.start == Start::Script
}

pub(crate) fn refusal(what: String) -> Failure {
    refused(None, what, SEE_STATUS)
}

pub(crate) struct Preconditions<'a> {
    pub(crate) setup: &'a Setup,
    pub(crate) status: &'a ClusterStatus,
    view: &'a ClusterView,
    pub(crate) at: At,
    pub(crate) name: &'a str,
    pub(crate) peer: &'a str,
    /// Warnings about the findings that `--ignore` has waived.
    ignored: Vec<String>,
}

impl<'a> Preconditions<'a> {
    /// Refuses with all findings of a check, unless the check is ignored. `cost` describes the consequence of ignoring
    /// it.
    pub(crate) fn require(&mut self, check: &str, findings: &[String], cost: &str) -> Result<(), Failure> {
        if !findings.is_empty() && !self.setup.ignores(check) {
            return Err(refused(None, findings.join("\n  "), &format!("{SEE_STATUS}; with --ignore {check}, {cost}")));
        }
        self.ignored.extend(findings.iter().map(|what| format!("ignored by --ignore {check}: {what}")));
        Ok(())
    }

    /// Returns the mirrors that hapair manages: the shared mirror and those of VMs.
    fn mirrors(&self) -> impl Iterator<Item = &'a Mirror> + use<'a> {
        self.status.mirrors.iter().filter(|mirror| mirror.shared || !mirror.vms.is_empty())
    }

    /// Checks that the peer can do the work alone, and returns the VMs that must then run there.
    fn drain(&mut self) -> Result<Vec<&'a str>, Failure> {
        let Self { setup, status, view, at, name, peer, .. } = *self;
        let other = status.nodes[at.peer()].as_ref().map_err(|lost| unreachable(peer, lost))?;
        let missing = view.missing_membership(&setup.names());
        if !missing.is_empty() {
            return Err(refusal(missing.join("; ")));
        }
        if let Some(node) = view.node(peer).filter(|node| node.standby || node.maintenance) {
            let next = if node.standby { format!("hapair node resume {peer}") } else { SEE_STATUS.to_owned() };
            return Err(refused(None, format!("{peer} can't run the VMs: it is in {}", node.state_label()), &next));
        }
        for mirror in self.mirrors() {
            let disk = mirror.on(at.peer()).map_or(DiskState::NotUp, Replica::disk);
            // A replica that has lost its peer still reports itself as UpToDate.
            let left_behind = |copy: &Replica| copy.devices().any(|it| it.role == Role::Primary && !it.connected());
            let is_cut_off = mirror.on(at).is_some_and(left_behind);
            if is_cut_off || disk != DiskState::UpToDate {
                let state = if is_cut_off { "not connected" } else { disk.name() };
                return Err(refusal(format!(
                    "{peer} can't do without {name}: its copy of {} is {state}",
                    mirror.resource
                )));
            }
            if mirror.shared && other.mount.as_ref().is_none_or(|mount| mount.read_only) {
                return Err(refusal(format!("{} is not writable on {peer}", setup.answers.storage.mount)));
            }
        }
        let here = || status.vms.iter().filter(|vm| vm.node.as_deref() == Some(name) && !vm.to_stop);
        let full = status.problems.iter().find(|problem| problem.kind == Kind::PoolFull);
        if let Some(full) = full.filter(|_| here().next().is_some()) {
            return Err(refusal(full.what.clone()));
        }
        let bound = here().filter_map(|vm| Some(format!("{} can't move to {peer}: {}", vm.name, vm.bound.as_ref()?)));
        self.require(LIVE_MIGRATION, &bound.collect::<Vec<_>>(), "such a VM is restarted or stays off")?;
        let short =
            status.problems.iter().filter(|it| it.kind == Kind::MemoryShort && it.node.as_deref() == Some(peer));
        self.require(MEMORY_SHORT, &short.map(|it| it.what.clone()).collect::<Vec<_>>(), "a VM may stay off")?;
        Ok(here().filter(|vm| vm.bound.is_none()).map(|vm| vm.name.as_str()).collect())
    }

    /// Returns the minor numbers of the DRBD devices to wait for, or `None` if there is no resync source or the user
    /// does not want to wait.
    fn resync(&mut self) -> Result<Option<Vec<String>>, Failure> {
        let source = self.at.peer();
        let stopped = !mirrors_in_standby(&self.setup.answers)
            && self.view.node(self.peer).is_none_or(|node| node.standby || !node.online);
        if self.status.nodes[source].is_err() || stopped {
            return Ok(None);
        }
        let broken = self.mirrors().filter_map(|mirror| {
            let mut devices = mirror.replicas.iter().flatten().flat_map(Replica::devices);
            let state = match devices.find(|device| device.needs_repair()) {
                Some(device) => format!("{} and {}/{}", device.connection, device.disk, device.peer_disk),
                None if mirror.on(source).is_some_and(Replica::is_up) => return None,
                None => format!("not up on {}", self.peer),
            };
            Some(format!("the mirror {} can't catch up: it is {state}", mirror.resource))
        });
        self.require(RESYNC, &broken.collect::<Vec<_>>(), "the standby ends without it")?;
        let devices = self.mirrors().filter_map(|mirror| mirror.on(source)).flat_map(Replica::devices);
        Ok((!self.setup.ignores(RESYNC))
            .then(|| devices.filter_map(|device| Some(device.minor?.to_string())).collect()))
    }
}
