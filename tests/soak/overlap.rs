//! A fault in the middle of a command of hapair. After the repair, the same command has to finish the work.

use std::time::Duration;

use anyhow::{Result, ensure};
use hapair::node::At;

use crate::event::{Faults, Interruption, Work};
use crate::inject::{self, inject};
use crate::lab::{CLUSTER, Lab, NODES, Vm};
use crate::maintenance;
use crate::observe::{PairState, until};
use crate::rules::Snapshot;
use crate::server::Server;

/// hapair waits five minutes for an unresponsive node. The simulated user kills it after this time instead.
const PATIENCE: Duration = Duration::from_secs(90);
const NEW_VM: &str = "extra";

/// A command that a fault has hit.
pub(crate) struct Interrupted {
    work: Work,
    vm: Vm,
    command: String,
    has_succeeded: bool,
    /// Where the guest is to run, and how large its disk is to be.
    target: At,
    mib: u64,
    backups: Option<Server>,
}

impl Interrupted {
    /// Starts the work on the guest `subject`, and injects the fault. `faults` already includes that fault.
    pub(crate) fn begin(
        lab: &Lab,
        (work, strike): (Work, Interruption),
        before: &mut [Snapshot],
        subject: usize,
        faults: &Faults,
    ) -> Result<Self> {
        let (vm, host) = (before[subject].vm, before[subject].pair.host().unwrap_or(At::First));
        let (name, target) = (vm.name, host.peer());
        let mib = if work == Work::Grow { inject::larger(lab, &before[subject])? } else { 0 };
        let backups = (work == Work::Backup).then(|| Server::start("backups")).transpose()?;
        let (command, half_way) = match work {
            Work::Move => {
                lab.ssh(host, &format!("virsh -q migrate-setspeed {name} 1"))?;
                (format!("vm move {name} {}", NODES[target]), format!("move {name} to"))
            }
            Work::Backup => (format!("backup run {name}"), "hapair-backup start backup".to_owned()),
            Work::Update => {
                maintenance::publish_update(lab)?;
                (format!("update --confirm {CLUSTER}"), "upgrade the packages".to_owned())
            }
            Work::Grow => (format!("vm grow {name} {mib}M"), "let DRBD use all".to_owned()),
            Work::Add => (
                format!("vm add {NEW_VM} --image blank --memory 64M --disk 16M --bridge none --shutdown-timeout 10"),
                format!("the VM {NEW_VM}"),
            ),
        };
        let has_succeeded = lab.interrupt_hapair(&command, &half_way, PATIENCE, || {
            match work {
                Work::Move => until("the migration", || {
                    let job = lab.ssh(host, &format!("virsh -q domjobinfo {name}"))?;
                    ensure!(job.contains("Memory processed"), "{job}");
                    Ok(())
                })?,
                // The drain has moved the guests.
                Work::Update => {
                    let pairs = PairState::read(lab, &Faults::default())?;
                    before.iter_mut().zip(pairs).for_each(|(snapshot, pair)| snapshot.pair = pair);
                }
                _ => {}
            }
            inject(lab, strike.event(), &before[subject], faults)
        })?;
        if work == Work::Move {
            // The guest may have left that node, or the node may be down.
            let _ = lab.ssh(host, &format!("virsh -q migrate-setspeed {name} 10000"));
        }
        Ok(Self { work, vm, command, has_succeeded, target, mib, backups })
    }

    /// Finishes the command, after the fault has been repaired.
    pub(crate) fn finish(self, lab: &Lab) -> Result<()> {
        let settled = || PairState::settled(lab, &Faults::default());
        settled()?;
        if !self.has_succeeded {
            // The new VM is in the answers by now.
            maintenance::resume(lab, if self.work == Work::Add { "install" } else { &self.command })?;
        }
        let runs_on = |name: &str, at: At| lab.ssh(at, &format!("test -e /run/libvirt/qemu/{name}.pid")).is_ok();
        match self.work {
            Work::Move => ensure!(runs_on(self.vm.name, self.target), "{} has not arrived", self.vm.name),
            Work::Backup => drop(lab.hapair(&format!("backup verify {}", self.vm.name))?),
            Work::Update => maintenance::check_updated(lab)?,
            Work::Grow => inject::check_size(self.vm, self.mib)?,
            Work::Add => {
                settled()?;
                ensure!(At::BOTH.into_iter().any(|at| runs_on(NEW_VM, at)), "the new VM does not run");
                lab.hapair(&format!("vm remove {NEW_VM} --delete-disk --confirm {CLUSTER}"))?;
            }
        }
        self.backups.map_or(Ok(()), Server::end)
    }
}
