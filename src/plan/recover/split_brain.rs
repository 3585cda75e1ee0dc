//! Ends a split brain by overwriting one node's copy with the other's.

use super::{StepBuilder, dependent_resources, in_standby, is_started_by_script};
use crate::answers::Answers;
use crate::node::At;
use crate::pair::cluster::ClusterView;
use crate::pair::drbd::mirror::{Mirror, Volume};
use crate::pair::lvm;
use crate::plan::PlannedStep;
use crate::plan::variables::backing;

/// Seconds that a resync may take: many terabytes over a slow link.
const RESYNC_LIMIT: u64 = 7 * 24 * 3600;

/// The recovery of one mirror, from its start or from where an earlier run stopped.
pub struct Recovery<'a> {
    pub answers: &'a Answers,
    /// The mirror, as both nodes report it.
    pub mirror: &'a Mirror,
    /// The node whose data is preserved.
    pub keep: At,
    /// The cluster's state, if the cluster runs on either node.
    pub view: Option<&'a ClusterView>,
}

impl Recovery<'_> {
    /// The label for the snapshot of the losing copy; `None` if there is no pool, or the copy is already being
    /// overwritten. The label is derived from DRBD's data generation, so a second run finds the snapshot made by the
    /// first.
    pub fn snapshot_label(&self) -> Option<String> {
        let generation = self.volumes(self.keep.peer()).iter().find_map(|volume| volume.generation)?;
        (!self.mirror.shared && self.mirror.split_brain())
            .then(|| format!("split-brain-{:08x}", generation.current() >> 32))
    }

    /// The mirror's VMs that run on a node.
    pub fn vms_on(&self, at: At) -> Vec<&str> {
        let resources = self.view.iter().flat_map(|view| &view.resources);
        let here = resources.filter(|vm| self.mirror.vms.contains(&vm.id) && vm.nodes == [self.name(at)]);
        here.map(|vm| vm.id.as_str()).collect()
    }

    pub fn step(&self) -> PlannedStep {
        let (resource, kept) = (self.mirror.resource.as_str(), self.name(self.keep));
        let mut step = StepBuilder::new(include_str!("split_brain.sh"));
        for at in At::BOTH {
            step.add(at, format!("record the decision on {}", self.name(at)), "begin", &[resource, kept]);
        }
        if !self.mirror.connected() {
            self.release_loser(&mut step);
            self.overwrite_loser(&mut step);
        }
        self.resume_service(&mut step);
        for at in At::BOTH {
            step.add(at, format!("record the end on {}", self.name(at)), "finish", &[resource]);
        }
        step.finish(format!("recover-{resource}"), format!("Keep {kept}'s copy of {resource}"))
    }

    /// Ends every use of the losing copy.
    fn release_loser(&self, step: &mut StepBuilder) {
        let (resource, loser) = (self.mirror.resource.as_str(), self.keep.peer());
        let (lost, admin) = (self.name(loser), self.admin_node());
        // Disconnect first: once the roles change, DRBD's own policies might resolve the split brain the other way.
        for at in At::BOTH {
            step.add(at, format!("disconnect {resource} on {}", self.name(at)), "isolate", &[resource]);
        }
        let defined = self.view.iter().flat_map(|view| &view.resources).map(|resource| &resource.id);
        for vm in defined.filter(|id| self.mirror.vms.contains(id)) {
            // The VM must not be live-migrated: its memory does not match the disk on the other node.
            if !self.vms_on(self.keep).contains(&vm.as_str()) {
                step.add(admin, format!("shut {vm} down"), "stop_vm", &[&stop_id(vm), vm]);
            }
            step.add(admin, format!("keep {vm} off {lost}"), "ban", &[ban_id(vm).as_str(), vm, lost, "Started"]);
        }
        let owner = if is_started_by_script(self.answers) {
            self.answers.storage.mount.as_str()
        } else if self.mirror.shared {
            let clone = self.mirror.promoter();
            let title = format!("let the cluster unmount the file system on {lost}");
            step.add(admin, title, "ban", &[ban_id(&clone).as_str(), &clone, lost, "Promoted"]);
            "cluster"
        } else {
            ""
        };
        step.add(loser, format!("make {resource} Secondary on {lost}"), "demote", &[resource, owner]);
        // Disconnect again, because anything that brings DRBD up or adjusts it also connects it.
        step.add(loser, format!("disconnect {resource} on {lost}"), "isolate", &[resource]);
    }

    fn overwrite_loser(&self, step: &mut StepBuilder) {
        let (resource, loser) = (&self.mirror.resource, self.keep.peer());
        let (lost, vm) = (self.name(loser), self.mirror.promoter());
        if let Some(label) = self.snapshot_label() {
            for Volume { number, .. } in self.volumes(loser) {
                let (volume, snapshot) = (backing(&vm, *number), lvm::snapshot(&vm, &label, *number));
                step.add(loser, format!("keep {lost}'s copy as {snapshot}"), "snapshot", &[&volume, &snapshot]);
            }
        }
        // DRBD applies `discard-zero-changes` before --discard-my-data. An unchanged volume on the winning node would
        // therefore be overwritten, unless the losing side is invalidated.
        let unchanged = self.volumes(self.keep).iter().filter(|volume| volume.changed_kib().is_none_or(|kib| kib == 0));
        let args: Vec<_> = [resource.clone()].into_iter().chain(unchanged.map(|it| it.number.to_string())).collect();
        step.add(loser, format!("discard what {lost} wrote"), "discard", &args);
        step.add(self.keep, format!("connect {resource}"), "reconnect", &[resource]);
    }

    /// The VMs run on the winning copy during the resync, and may use the other node only after the resync.
    fn resume_service(&self, step: &mut StepBuilder) {
        let Self { answers, mirror, keep, .. } = *self;
        let (kept, lost, admin) = (self.name(keep), self.name(keep.peer()), self.admin_node());
        let mount = |step: &mut StepBuilder, at| {
            if is_started_by_script(answers) {
                let folder = &answers.storage.mount;
                step.add(at, format!("mount {folder} on {}", self.name(at)), "mount_shared", &[folder]);
            }
        };
        let users = dependent_resources(answers, mirror);
        mount(step, keep);
        let stops: Vec<_> = mirror.vms.iter().map(|vm| stop_id(vm)).chain([mirror.handler_ban()]).collect();
        step.add(admin, format!("allow the use of {kept}'s copy"), "lift", &stops);
        if self.can_run_vms(keep) {
            step.start(admin, &users);
        }
        step.add_with_timeout(
            RESYNC_LIMIT,
            keep,
            format!("copy {kept}'s data to {lost}"),
            "resync",
            &[&mirror.resource],
        );
        mount(step, keep.peer());
        let clone = mirror.shared.then(|| mirror.promoter());
        let bans: Vec<_> = mirror.vms.iter().chain(&clone).map(|id| ban_id(id)).chain([mirror.handler_ban()]).collect();
        step.add(admin, format!("allow the use of {lost}'s copy"), "lift", &bans);
        if self.can_run_vms(keep.peer()) {
            step.start(admin, &users);
            if mirror.shared && !is_started_by_script(answers) {
                let title = format!("let the cluster mount the file system on {lost}");
                step.add(admin, title, "await_host", &[format!("fs-{}", mirror.resource).as_str(), lost]);
            }
        }
    }

    fn name(&self, at: At) -> &str {
        self.answers.names()[at]
    }

    fn volumes(&self, at: At) -> &[Volume] {
        self.mirror.on(at).map_or(&[], |replica| &replica.volumes)
    }

    fn online(&self, at: At) -> bool {
        self.view.and_then(|view| view.node(self.name(at))).is_some_and(|node| node.online)
    }

    fn can_run_vms(&self, at: At) -> bool {
        self.online(at) && !in_standby(self.view, self.name(at))
    }

    /// The node on which the cluster's tools are run.
    fn admin_node(&self) -> At {
        if !self.online(self.keep) && self.online(self.keep.peer()) { self.keep.peer() } else { self.keep }
    }
}

fn stop_id(vm: &str) -> String {
    format!("hapair-recover-stop-{vm}")
}

fn ban_id(resource: &str) -> String {
    format!("hapair-recover-ban-{resource}")
}
