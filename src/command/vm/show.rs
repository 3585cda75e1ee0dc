//! `hapair vm show`: the details of one VM, including the changes that wait for its restart.

use anyhow::Result;
use serde_json::{Value, json};

use super::list;
use crate::answers::{Answers, Firmware, OnHang, Os, Vm, VmSource, written};
use crate::command::status::overview::of_vm;
use crate::command::steps::columns;
use crate::command::{print, print_json};
use crate::diagnosis::status::ClusterStatus;
use crate::pair::vm_id::VmId;
use crate::plan::variables::vm_macs;
use crate::run::setup::Setup;
use crate::ui::report::Format;

/// One line of the text output and one field of the JSON output. The line is omitted if `text` is empty.
#[derive(Debug, Clone)]
pub(crate) struct Property {
    label: &'static str,
    text: String,
    key: &'static str,
    value: Value,
}

pub(crate) fn property(
    label: &'static str,
    text: impl Into<String>,
    key: &'static str,
    value: impl serde::Serialize,
) -> Property {
    Property { label, text: text.into(), key, value: json!(value) }
}

/// Prints a VM's details. Fails with exit code 2 for an unknown VM, and otherwise like [`list::run`].
pub fn run(setup: &Setup, name: &str, format: Format) -> Result<()> {
    let (answers, pair) = (&setup.answers, setup.connect_available_read_only()?);
    let listing = list::query(answers, &pair)?;
    let row = listing.row(name).ok_or_else(|| super::unknown(setup, name))?;
    let status = ClusterStatus::query(answers, &pair);
    let vm = status.vms.iter().find(|vm| vm.name == name).ok_or_else(|| super::unknown(setup, name))?;
    let seen = of_vm(&status, answers.names(), vm);
    let mut all = vec![
        property("name", name, "name", name),
        property("state", &seen.state.text, "state", &seen.state.text),
        property("node", vm.node.clone().unwrap_or_default(), "node", &vm.node),
        property("there since", vm.since.clone().unwrap_or_default(), "since", &vm.since),
        property("live migration", seen.mobility.text, "bound", &vm.bound),
        property("mirror", &seen.mirror.text, "mirror", &seen.mirror.text),
    ];
    let id = crate::diagnosis::status::vm::id(&status.nodes, name);
    all.extend(answers.vm(name).into_iter().flat_map(|own| [hardware(answers, own, &id), policy(own)]).flatten());
    all.extend([
        property("addresses", row.addresses_text(), "addresses", &row.addresses),
        property("snapshots", row.snapshots_text(), "snapshots", &row.snapshots),
    ]);
    all.extend(status.features.vm_properties.iter().filter(|(vm, _)| vm == name).map(|(_, it)| it.clone()));
    all.push(property("waits for a restart", vm.pending.join("; "), "pending", &vm.pending));
    if format == Format::Json {
        let fields: Value = all.into_iter().map(|it| (it.key, it.value)).collect();
        return print_json(&format!("{fields:#}\n"));
    }
    let rows: Vec<_> = all.into_iter().filter(|it| !it.text.is_empty()).map(|it| [it.label.into(), it.text]).collect();
    print(&columns(&rows))
}

fn hardware(answers: &Answers, vm: &Vm, id: &VmId) -> Vec<Property> {
    let VmSource::Made { memory_mib, vcpus, firmware, disks, interfaces, .. } = &vm.source else {
        return vec![property("configuration", vm.config().unwrap_or_default(), "config", vm.config())];
    };
    let own = &vm.provisioning;
    let sizes: Vec<u64> = disks.iter().map(|disk| disk.bytes).collect();
    // The size is 0 if the answers leave it to the image.
    let size = |bytes: &u64| if *bytes == 0 { "as large as its image".to_owned() } else { written::size(*bytes) };
    let numbers: Vec<u32> = vm.numbered_disks().map(|(number, _)| number + 1).collect();
    let pools: Vec<&str> = vm.numbered_disks().map(|(number, _)| vm.pool_of(number)).collect();
    let backed_up: Vec<bool> = disks.iter().map(|disk| !disk.skips_backup).collect();
    let describe = |disk: &crate::answers::Disk| {
        let pool = disk.pool.as_ref().map(|pool| format!(" in the pool {pool}")).unwrap_or_default();
        format!("{}{pool}{}", size(&disk.bytes), if disk.skips_backup { " (not backed up)" } else { "" })
    };
    let disks = numbered(numbers.iter().copied().zip(disks.iter().map(describe)).collect());
    let cards: Vec<_> = interfaces.iter().map(|card| &card.bridge).zip(vm_macs(answers, vm, id)).collect();
    let network = numbered((1..).zip(cards.iter().map(|(bridge, mac)| format!("{bridge} ({mac})"))).collect());
    let network = if network.is_empty() { "none".to_owned() } else { network };
    let cards: Vec<Value> = cards.iter().map(|(bridge, mac)| json!({"bridge": bridge, "mac": mac})).collect();
    let cds: Vec<String> = own.iso.iter().chain(&vm.devices.cd).map(|cd| cd.written(&answers.nodes)).collect();
    vec![
        property("memory", written::size(memory_mib << 20), "memory_mib", memory_mib),
        property("processors", vcpus.to_string(), "vcpus", vcpus),
        property("firmware", if *firmware == Firmware::Uefi { "uefi" } else { "bios" }, "firmware", firmware),
        property("os", if own.os == Some(Os::Windows) { "windows" } else { "" }, "os", own.os),
        property("TPM", if own.tpm { "yes" } else { "" }, "tpm", own.tpm),
        property("disks", disks, "disk_bytes", &sizes),
        property("", "", "disk_numbers", numbers),
        property("", "", "disk_pools", pools),
        property("", "", "disks_backed_up", backed_up),
        property("disk bus", vm.devices.disk_bus.keyword(), "disk_bus", vm.devices.disk_bus),
        property("CDs", cds.join(", "), "cds", &cds),
        property("network", network, "interfaces", cards),
        property("NIC model", vm.devices.nic_model.keyword(), "nic_model", vm.devices.nic_model),
    ]
}

/// Joins a list of devices. If there are several, each is prefixed with the number that `vm disk` and `vm nic` take.
fn numbered(all: Vec<(u32, String)>) -> String {
    let is_one = all.len() == 1;
    let text = |(number, text)| if is_one { text } else { format!("{number}: {text}") };
    all.into_iter().map(text).collect::<Vec<_>>().join(", ")
}

/// Returns the properties that say how the cluster treats the VM.
fn policy(vm: &Vm) -> Vec<Property> {
    let (order, timeout) = (&vm.order, vm.shutdown_timeout.unwrap_or(Vm::SHUTDOWN_TIMEOUT));
    let check = vm.check.as_ref().map(|check| {
        let then = if check.on_hang == OnHang::Restart { "restarted" } else { "reported" };
        format!("{}; {then} after {} s without an answer", check.target, check.timeout)
    });
    vec![
        property("prefers", vm.prefer.clone().unwrap_or_default(), "prefer", &vm.prefer),
        property("starts after", order.after.join(", "), "after", &order.after),
        property("priority", order.priority.map(|it| it.to_string()).unwrap_or_default(), "priority", order.priority),
        property("check", check.unwrap_or_default(), "check", &vm.check),
        property("time to shut down", format!("{timeout} s"), "shutdown_timeout", timeout),
    ]
}
