//! `hapair vm disk` and `hapair vm nic`: add and remove a device, in the answers and in the running guest.

use std::path::PathBuf;

use anyhow::{Context as _, Result};
use serde_json::json;

use super::definition::{self, Subject};
use super::lists::Entry;
use super::{query, unknown};
use crate::answers::{Answers, Disk, HypervisorKind, Layout, PCI_PORTS, Vm, written};
use crate::command::operation::{Consent, Edit, Operation, Options, Runner};
use crate::command::print_message;
use crate::exit::{self, WrongUsage};
use crate::node::{At, TransportError};
use crate::pair::drbd::VOLUME_MINOR_STEP;
use crate::pair::guest::live::{Device, LiveDefinition};
use crate::pair::vm_id::VmId;
use crate::plan::PlannedStep;
use crate::plan::action::Action;
use crate::plan::operation::Invocation;
use crate::plan::variables::{interface_mac, vm_macs};
use crate::run::atomic;
use crate::run::failure::{refused, unreachable};
use crate::run::setup::Setup;

/// Advice for an interrupted removal. The last things that a removal updates are the answers file and then the nodes'
/// copy of it.
pub(super) const REMOVED: &str = "if removing it was interrupted: hapair install";

/// A change to a VM's devices.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DeviceEdit {
    /// Add this empty disk.
    AddDisk(Disk),
    /// Move the disk with this number, counted from 1, to this pool.
    MoveDisk(u32, String),
    /// Include the disk with this number, counted from 1, in the backups, or leave it out.
    BackUpDisk(u32, bool),
    /// Delete the disk with this number, counted from 1.
    RemoveDisk(u32),
    /// Add a network interface on this bridge, with the given or a generated MAC address.
    AddCard(String, Option<String>),
    /// Remove the network interface with this number (counted from 1) or this MAC address.
    RemoveCard(String),
}

struct Request<'a> {
    setup: &'a Setup,
    vm: &'a Vm,
    options: &'a Options<'a>,
    edit: &'a DeviceEdit,
}

/// Applies an edit, and returns the exit code.
pub fn run(setup: &Setup, name: &str, edit: &DeviceEdit, options: &Options<'_>) -> Result<u8> {
    let answers = &setup.answers;
    let index = answers.vms.iter().position(|vm| vm.name == name).ok_or_else(|| unknown(setup, name))?;
    let (vm, entry) = (&answers.vms[index], Entry { answers, index, text: setup.text()?.to_owned() });
    if let Some(path) = vm.config() {
        let what = format!("{name} has a configuration of your own");
        return Err(refused(None, what, &format!("edit {path} on the first node, and run hapair install")).into());
    }
    let request = Request { setup, vm, options, edit };
    let is_unfinished = std::fs::read_to_string(request.note()).is_ok_and(|note| note == request.outcome(answers));
    if is_unfinished {
        print_message(&format!("The same command was interrupted, and is continued: {name} gets no further device."));
    }
    match edit {
        DeviceEdit::AddDisk(_) if is_unfinished => request.add_disk(setup),
        DeviceEdit::AddCard(..) if is_unfinished => request.add_last_interface(setup, request.live()?.as_ref()),
        DeviceEdit::AddDisk(disk) => request.add_disk(&setup.edited(&entry.with_disk(disk)?, None)?),
        DeviceEdit::MoveDisk(number, pool) => {
            answers.pool(pool).map_err(WrongUsage)?;
            let next = setup.edited(&entry.with_disk_key(request.place(*number)?, "pool", pool)?, None)?;
            super::disk_move::run(setup, &next, name, *number, pool, options)
        }
        DeviceEdit::BackUpDisk(number, is_saved) => request.set_backup(entry, *number, *is_saved),
        DeviceEdit::RemoveDisk(number) => request.remove_disk(entry, *number),
        DeviceEdit::AddCard(bridge, mac) => request.add_interface(entry, bridge, mac.clone()),
        DeviceEdit::RemoveCard(which) => request.remove_interface(entry, which),
    }
}

/// Whether this pair supports hot-plugging devices.
fn can_hotplug(answers: &Answers) -> bool {
    answers.hypervisor.kind == HypervisorKind::Kvm && answers.storage.layout == Layout::DrbdPerVm
}

impl Request<'_> {
    /// The command's name, as other administrators see it in `status` and the History.
    fn command(&self) -> String {
        let words = match self.edit {
            DeviceEdit::AddDisk(_) => "disk add",
            DeviceEdit::MoveDisk(..) => "disk move",
            DeviceEdit::BackUpDisk(..) => "disk change",
            DeviceEdit::RemoveDisk(_) => "disk remove",
            DeviceEdit::AddCard(..) => "nic add",
            DeviceEdit::RemoveCard(_) => "nic remove",
        };
        format!("vm {words} {}", self.vm.name)
    }

    /// The path of a file that exists while a device is being added. The answers contain the device from the start, so
    /// without this file, repeating an interrupted command would add a second device.
    fn note(&self) -> PathBuf {
        self.setup.state.join(format!("adding-device-{}", self.vm.name))
    }

    /// The content of the file at [`Self::note`]: the request, and the number of devices that the VM has in `answers`.
    fn outcome(&self, answers: &Answers) -> String {
        let devices = answers.vm(&self.vm.name).map_or(0, |vm| vm.disks().len() + vm.interfaces().len());
        format!("{:?} {devices}\n", self.edit)
    }

    fn id(&self) -> Result<VmId> {
        Ok(VmId::recorded(&crate::command::alone::connect(self.setup, false)?, &self.vm.name))
    }

    fn live(&self) -> Result<Option<LiveDefinition>> {
        definition::live(self.setup, &self.vm.name)
    }

    fn steps(&self, invocation: &Invocation) -> Result<Vec<PlannedStep>> {
        Ok(Operation::load(self.setup, &invocation.clone().with(json!({"vm": self.vm.name})))?.plan.steps)
    }

    /// The index in the VM's list of the disk with this number, counted from 1.
    fn place(&self, number: u32) -> Result<usize, WrongUsage> {
        let name = &self.vm.name;
        let missing = || WrongUsage(format!("{name} has no disk {number}; `hapair vm show {name}` lists its disks"));
        self.vm.numbered_disks().position(|(own, _)| own + 1 == number).ok_or_else(missing)
    }

    fn set_backup(&self, entry: Entry<'_>, number: u32, is_saved: bool) -> Result<u8> {
        let (name, place) = (&self.vm.name, self.place(number)?);
        if place == 0 {
            let next = format!("to back up no disk: hapair vm change {name} --backup never");
            return Err(WrongUsage(format!("{name} boots from disk 1, which is part of every backup; {next}")).into());
        }
        let next = self.setup.edited(&entry.with_disk_key(place, "backup", &is_saved.to_string())?, None)?;
        let options = definition::resumed_by_install(&next, self.options);
        let runner = Runner::begin(&next, &self.command(), &options)?;
        let (session, plan) = definition::plan(&runner, name, Subject::Existing)?;
        let summary = format!(
            "From now on, the backups of {name} {} disk {number}.",
            if is_saved { "include" } else { "leave out" }
        );
        runner.execute(&session, Operation { edit: Some(Edit::Before(&next)), ..Operation::new(plan, Some(summary)) })
    }

    fn add_disk(&self, next: &Setup) -> Result<u8> {
        let number = next.answers.vm(&self.vm.name).and_then(|vm| Some(vm.numbered_disks().last()?.0)).unwrap_or(0);
        let device = |minor: u32| Device::Disk(format!("/dev/drbd{}", number * VOLUME_MINOR_STEP + minor));
        self.add(next, self.live()?.as_ref(), &format!("disk {}", number + 1), device)
    }

    fn add_interface(&self, entry: Entry<'_>, bridge: &str, mac: Option<String>) -> Result<u8> {
        let (Self { setup, vm, .. }, live) = (self, self.live()?);
        let id = self.id()?;
        let taken = vm_macs(&setup.answers, vm, &id);
        let mut own = (taken.len()..=2 * taken.len()).map(|number| interface_mac(&setup.answers, vm, &id, number));
        let mac = mac.or_else(|| own.find(|mac| !taken.contains(mac))).context("no MAC address is free")?;
        // The guest names an interface after its PCI bus, so the interface must be on the same bus at the next start.
        // Pick a high bus, because the low ones go to other devices.
        let free = live.as_ref().and_then(LiveDefinition::free_ports).unwrap_or_default();
        let mut buses = (1..=PCI_PORTS).chain(free.into_iter().filter(|bus| *bus <= PCI_PORTS)).rev();
        let has_buses = setup.answers.hypervisor.kind == HypervisorKind::Kvm && vm.definition().is_none();
        let bus = buses.find(|bus| has_buses && !vm.pci_buses().contains(bus));
        self.add_last_interface(&setup.edited(&entry.with_interface(bridge, &mac, bus)?, None)?, live.as_ref())
    }

    fn add_last_interface(&self, next: &Setup, live: Option<&LiveDefinition>) -> Result<u8> {
        let id = self.id()?;
        let macs = next.answers.vm(&self.vm.name).map(|vm| vm_macs(&next.answers, vm, &id)).unwrap_or_default();
        let mac = macs.last().context("the answers lack the new network interface")?;
        self.add(next, live, &format!("network interface {} ({mac})", macs.len()), |_| Device::Interface(mac.clone()))
    }

    /// Adds a device. `device` builds it from the VM's DRBD minor number.
    fn add(
        &self,
        next: &Setup,
        live: Option<&LiveDefinition>,
        what: &str,
        device: impl Fn(u32) -> Device,
    ) -> Result<u8> {
        let (name, options) = (self.vm.name.as_str(), self.options);
        let runner = Runner::begin(next, &self.command(), options)?;
        let (session, mut plan) = definition::plan(&runner, name, Subject::Existing)?;
        let state = query(&session, name)?;
        let device = device(state.disks.as_ref().map_or(0, |disks| disks.minor));
        let path = format!("/{name}/{name}.xml");
        let text = plan
            .files(session.pair.acting_for(At::First))
            .into_iter()
            .find(|file| file.path.ends_with(&path))
            .and_then(|file| String::from_utf8(file.content).ok());
        let obstacle = match (live, &text) {
            _ if state.runs_on().is_none() => "it is off",
            (Some(live), Some(text)) if can_hotplug(&next.answers) => {
                if device.is_fixed_in(text) {
                    "SATA can't change while it runs"
                } else if live.free_ports().is_some_and(|free| free.is_empty()) {
                    "it has no free PCI port now"
                } else {
                    let element = device.element(text).context("the definition lacks the new device")?;
                    let variables = json!({"what": what, "id": device.id(), "element": element});
                    plan.steps.extend(self.steps(&Invocation::new("vm-attach", variables))?);
                    ""
                }
            }
            _ => "only KVM with `layout: drbd-per-vm` adds devices to a running guest",
        };
        let summary = match obstacle {
            "" => format!("{name} has its {what}. Now set it up inside the guest."),
            why => format!("{name} gets its {what} at its next start, since {why}: hapair vm restart {name}"),
        };
        let operation = Operation { edit: Some(Edit::Before(next)), ..Operation::new(plan, Some(summary)) };
        if options.dry_run {
            return runner.execute(&session, operation);
        }
        let note = self.note();
        atomic::write(&note, self.outcome(&next.answers).as_bytes(), 0o600)
            .with_context(|| format!("writing {}", note.display()))?;
        let code = runner.execute(&session, operation)?;
        if code == exit::DONE {
            std::fs::remove_file(&note).with_context(|| format!("removing {}", note.display()))?;
        }
        Ok(code)
    }

    /// Returns the steps that hot-unplug a device. They must run first, so that nothing has changed if the guest does
    /// not release the device.
    fn detach(&self, what: &str, device: &Device) -> Result<Vec<PlannedStep>> {
        let name = &self.vm.name;
        if self.live()?.is_some_and(|live| device.is_fixed_in(&live.0)) {
            let what = format!("{what} of {name} is on SATA or IDE, which can't change while it runs");
            return Err(refused(None, what, &format!("hapair vm stop {name}")).into());
        }
        self.steps(&Invocation::new("vm-detach", json!({"what": what, "id": device.id()})))
    }

    fn remove_interface(&self, entry: Entry<'_>, which: &str) -> Result<u8> {
        let (Self { setup, vm, options, .. }, name) = (self, self.vm.name.as_str());
        let id = self.id()?;
        let macs = vm_macs(&setup.answers, vm, &id);
        let is_meant = |place: &usize| which == (place + 1).to_string() || which.eq_ignore_ascii_case(&macs[*place]);
        let missing = || {
            WrongUsage(format!(
                "{name} has no network interface {which}; `hapair vm show {name}` lists its interfaces; {REMOVED}"
            ))
        };
        let place = (0..macs.len()).find(is_meant).ok_or_else(missing)?;
        if let Some(own) = vm.definition().filter(|_| place + 1 < macs.len()) {
            let what = format!(
                "the later network interfaces of {name} would take the places of the earlier ones in {}",
                own.path
            );
            return Err(
                refused(None, what, "delete this interface there and in the answers, and run hapair install").into()
            );
        }
        let next = setup.edited(&entry.without_interface(place, &id)?, None)?;
        let runner = Runner::begin(&next, &self.command(), options)?;
        let (session, mut plan) = definition::plan(&runner, name, Subject::Existing)?;
        let what = format!("network interface {} ({} on {})", place + 1, macs[place], vm.interfaces()[place].bridge);
        let summary = if can_hotplug(&next.answers) {
            plan.steps.splice(..0, self.detach(&what, &Device::Interface(macs[place].clone()))?);
            format!("{name} no longer has its {what}.")
        } else {
            format!("{name} loses its {what} at its next start: hapair vm restart {name}")
        };
        runner.execute(&session, Operation { edit: Some(Edit::After(&next)), ..Operation::new(plan, Some(summary)) })
    }

    fn remove_disk(&self, entry: Entry<'_>, number: u32) -> Result<u8> {
        let (Self { setup, vm, options, .. }, name) = (self, self.vm.name.as_str());
        let place = self.place(number).map_err(|WrongUsage(why)| WrongUsage(format!("{why}; {REMOVED}")))?;
        if place == 0 {
            let next = format!("to delete the whole VM: hapair vm remove {name} --delete-disk");
            return Err(refused(None, format!("{name} boots from disk 1"), &next).into());
        }
        if !can_hotplug(&setup.answers) {
            let what = "only KVM with `layout: drbd-per-vm` can remove a single disk".to_owned();
            return Err(refused(None, what, "empty it inside the guest instead").into());
        }
        let next = setup.edited(&entry.without_disk(place)?, None)?;
        let runner = Runner::begin(&next, &self.command(), options)?;
        let (session, rest) = definition::plan(&runner, name, Subject::Existing)?;
        if let Some(absent) = session.absent {
            let why = TransportError::Unreachable("a disk is removed only while both nodes are up".to_owned());
            return Err(unreachable(setup.answers.names()[absent], &why).into());
        }
        session.refuse_during_job(name)?;
        let state = query(&session, name)?;
        let (minor, deletion) = state.delete_disk(number - 1).map_err(|it| refused(None, it.what, &it.next))?;
        let what = format!("disk {number} ({})", written::size(vm.disks()[place].bytes));
        // Nothing may refer to the volume when it is deleted. Leave out `drbdadm adjust`, which would remove the volume
        // on one node first and so break the connection.
        let mut plan = rest.only(|action| !matches!(action.any(), Some(Action::DrbdConnection(_))));
        plan.steps.splice(..0, self.detach(&what, &Device::Disk(format!("/dev/drbd{minor}")))?);
        plan.steps.extend(self.steps(&deletion)?);
        let question = format!(
            "All on {what} of {name} is deleted, also in its snapshots; its backups stay. Type the VM's name to continue"
        );
        let operation = Operation {
            consent: Some(Consent { name, whose: "the VM", question, replan: None }),
            edit: Some(Edit::After(&next)),
            sequential: true,
            ..Operation::new(plan, Some(format!("{name} no longer has its {what}. The others keep their numbers.")))
        };
        runner.execute(&session, operation)
    }
}
