//! `hapair vm clone`: creates a separate VM from the disks of another VM, or from one of its snapshots.

use anyhow::{Context as _, Result};

use super::copy::{self, Description, Naming};
use super::definition::{self, Subject};
use super::described::refuse_other_file;
use super::{query, unknown};
use crate::answers::load::value;
use crate::answers::{HypervisorKind, Layout, MAIN_POOL, Vm, VmSource, written};
use crate::command::alone;
use crate::command::operation::{Edit, Operation, Options, Runner};
use crate::exit::{self, WrongUsage};
use crate::pair::facts::vm_identity::VmIdentity;
use crate::pair::refusal::Refusal;
use crate::run::failure::refused;
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// What to clone, and as what.
#[derive(Debug, Clone, clap::Args)]
pub struct Request {
    /// Name of the VM
    name: String,
    /// Name of the clone
    new: String,
    /// Take the disks from this snapshot
    #[arg(long, value_name = "LABEL")]
    snapshot: Option<String>,
    /// Bridge for the clone's network interfaces [default: no interfaces, since the guest may have the addresses of the
    /// original]
    #[arg(long)]
    bridge: Option<String>,
}

/// Clones a VM, and returns the exit code.
pub fn run(setup: &Setup, request: &Request, options: &Options<'_>) -> Result<u8> {
    let (answers, Request { name, new, snapshot, bridge }) = (&setup.answers, request);
    let original = answers.vm(name).ok_or_else(|| unknown(setup, name))?;
    value::vm_name(new).map_err(WrongUsage)?;
    if answers.vm(new).is_some() {
        let next = "choose another name; if cloning it was interrupted: hapair install";
        return Err(WrongUsage(format!("there is already a VM {new}; {next}")).into());
    }
    if answers.hypervisor.kind != HypervisorKind::Kvm || answers.storage.layout != Layout::DrbdPerVm {
        let next = format!("copy it through a backup: hapair backup restore {name} --as {new}");
        return Err(refused(None, "only KVM with `layout: drbd-per-vm` can clone a VM".to_owned(), &next).into());
    }
    let refusal = |refusal: Refusal| refused(None, refusal.what, &refusal.next);
    let (command, snapshot) = (format!("vm clone {name} {new}"), snapshot.as_deref());
    let (sizes, pools): (Vec<u64>, Vec<String>) = {
        let runner = Runner::begin(setup, &command, options)?;
        let session = runner.live(&alone::connect, RequiredNodes::Present("a clone needs each node of the cluster"))?;
        query(&session, name)?.copy_disks(new, snapshot).map_err(refusal)?.0.into_iter().unzip()
    };
    let naming = Naming { name: new, bridge: bridge.as_deref(), is_same_computer: false };
    let (mut text, beside) = copy::add(answers, setup.text()?, &description(setup, original, pools)?, &sizes, &naming)?;
    if let Some(bridge) = bridge.as_ref().filter(|_| original.interfaces().is_empty()) {
        text = crate::command::answers_file::with_vm(&text, answers.vms.len(), &[("bridge", bridge.clone())])?;
    }
    let next = setup.edited(&text, beside.as_ref()).with_context(|| format!("{new} would not be valid"))?;
    refuse_other_file(setup, new, beside.as_ref())?;

    // Add the clone to the stored answers only once its disks exist. Otherwise an install would create empty disks.
    let runner = Runner::begin(&next, &command, options)?;
    let (session, _) = definition::plan(&runner, new, Subject::Copy(VmIdentity::default()))?;
    session.refuse_restoring(name)?;
    let identity = VmIdentity {
        uuid: None,
        generation: None,
        ..session.survey.found.vm_identities.get(name).cloned().unwrap_or_default()
    };
    let (_, copying) = query(&session, name)?.copy_disks(new, snapshot).map_err(refusal)?;
    let code = runner.execute(&session, Operation::load(&next, &copying)?)?;
    if code != exit::DONE {
        return Ok(code);
    }
    drop(runner);

    let options = definition::resumed_by_install(&next, options);
    let runner = Runner::begin(&next, &command, &options)?;
    let (session, plan) = definition::plan(&runner, new, Subject::Copy(identity))?;
    let summary = if bridge.is_some() {
        format!("{new} runs. If {name} has a fixed address inside the guest, so has its clone: change that now.")
    } else {
        format!(
            "{new} runs, without a network interface. Check its addresses with `hapair vm console {new}`, then: hapair vm nic add {new} BRIDGE"
        )
    };
    runner.execute(&session, Operation { edit: Some(Edit::Before(&next)), ..Operation::new(plan, Some(summary)) })
}

/// Describes the original VM, without the settings that would make cloud-init treat the clone as the original.
/// `pools` has the pool of each source volume, which for a snapshot may differ from the pool that the disk is in now.
fn description(setup: &Setup, original: &Vm, pools: Vec<String>) -> Result<Description> {
    let mut vm = original.for_restore();
    if let VmSource::Made { disks, .. } = &mut vm.source {
        for (disk, pool) in disks.iter_mut().zip(pools) {
            (disk.bytes, disk.pool) = (0, Some(pool).filter(|pool| pool != MAIN_POOL));
        }
    }
    let mut keys = written::vm_keys(&vm, &setup.answers.nodes)?;
    keys.retain(|(key, _)| {
        !matches!(key.strip_prefix("cloud_init."), Some("address" | "gateway" | "dns" | "instance_id"))
    });
    let file = original.own_file().map(|file| file.text.clone());
    Ok(Description { keys, file, hypervisor: "kvm".to_owned(), ..Description::default() })
}
