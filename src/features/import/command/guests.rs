//! Lists the guests of another host, and builds the answers entry for a guest.

use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use serde_json::json;

use crate::answers::edit;
use crate::answers::load::size::SMALLEST_DISK;
use crate::answers::written;
use crate::command::answers_file::with_vm;
use crate::command::steps::columns;
use crate::command::{print, print_json, print_message};
use crate::exit::{self, WrongUsage};
use crate::features::import::protocol::{Candidate, Import, PROGRAM};
use crate::node::{At, Cmd, Pair};
use crate::pair::device::bytes;
use crate::pair::guest::{Language, imported};
use crate::run::config::CompanionFile;
use crate::run::failure::refused;
use crate::run::setup::Setup;
use crate::ui::report::Format;

/// Queries a host's guests through the first node: those named in `names`, or all if `names` is empty.
pub(super) fn query(pair: &Pair, host: &str, names: &[&str]) -> Result<Vec<Candidate>> {
    let read = Cmd::read([&PROGRAM[..], &["guests", "--", host], names].concat()).timeout(Duration::from_secs(1800));
    let output = pair.at(At::First).exec(&read)?;
    let said = output.errors();
    let (what, next) = match output.code {
        0 => return Ok(serde_json::from_slice(&output.stdout)?),
        1 => said.trim().rsplit_once("; ").unwrap_or((said.trim(), "correct that")),
        // An allocation has failed (SIGABRT), or the kernel has ended the process (SIGKILL).
        134 | 137 => ("the first node has run out of memory for the list of guests", "check that it is the right host"),
        _ => ("the nodes have no hapair that can import", "run hapair install first; it restarts no guest"),
    };
    Err(refused(None, what.to_owned(), next).into())
}

/// Finds the guest with this name or id, and fails if it can't be imported. `copied` is the guest that an earlier run
/// imported under this name; it is used if no guest has the name any more.
pub(super) fn find_one(pair: &Pair, host: &str, name: &str, copied: Option<&Candidate>) -> Result<Candidate> {
    let mut found = query(pair, host, &[name])?;
    if let Some(copied) = copied.filter(|_| found.is_empty()) {
        found = query(pair, host, &[&copied.id])?;
    }
    let [guest] = <[Candidate; 1]>::try_from(found).map_err(|found| {
        let ids: Vec<&str> = found.iter().map(|it| it.id.as_str()).collect();
        WrongUsage(match ids.join(" or ") {
            _ if found.is_empty() => format!("{host} has no guest {name}; `hapair vm import {host}` lists them"),
            ids => format!("{host} has several guests {name}; name it as {ids}, and add --as"),
        })
    })?;
    let what = format!("{name} can't be imported: {}", guest.obstacles.join("; and "));
    ensure!(guest.obstacles.is_empty(), refused(None, what, &format!("change that on {host}")));
    Ok(guest)
}

pub(super) fn show(guests: &[Candidate], format: Format) -> Result<u8> {
    let state =
        |it: &Candidate| if it.is_disabled && it.state == "off" { "moved".to_owned() } else { it.state.clone() };
    if format == Format::Json {
        let entry = |it: &Candidate| {
            let disks: Vec<u64> = it.disks.iter().map(|disk| disk.bytes).collect();
            json!({"name": it.name, "id": it.id, "state": state(it), "disk_bytes": disks, "obstacles": it.obstacles, "changes": it.changes})
        };
        print_json(&format!("{:#}\n", json!({"guests": guests.iter().map(entry).collect::<Vec<_>>()})))?;
    } else if guests.is_empty() {
        print_message("That host has no guests.");
    } else {
        let row = |it: &Candidate| {
            let disks: Vec<String> = it.disks.iter().map(|disk| bytes(disk.bytes)).collect();
            let obstacles = if it.obstacles.is_empty() { "nothing".to_owned() } else { it.obstacles.join("; and ") };
            [it.name.clone(), state(it), disks.join(" + "), obstacles]
        };
        let head = ["GUEST", "STATE", "DISKS", "IN THE WAY"].map(str::to_owned);
        print(&columns(&[head].into_iter().chain(guests.iter().map(row)).collect::<Vec<_>>()))?;
    }
    Ok(exit::DONE)
}

/// Returns the answers text with the VM added, and the VM's definition file.
pub(super) fn add(
    setup: &Setup,
    name: &str,
    Import { guest, bridges, pool, .. }: &Import,
) -> Result<(String, CompanionFile)> {
    let described = imported::describe(Language::Libvirt, &guest.definition).map_err(|why| anyhow!("{name}: {why}"))?;
    let file = format!("{name}.xml");
    let own = [
        ("definition", Some(file.clone())),
        ("pool", pool.clone()),
        ("memory", described.memory_mib.map(|mib| format!("{mib}M"))),
        ("vcpus", described.vcpus.map(|count| count.to_string())),
        ("firmware", described.uefi.then(|| "uefi".to_owned())),
        ("tpm", described.packages.contains(&"tpm").then(|| "true".to_owned())),
    ];
    let mut keys: Vec<(String, String)> = own.into_iter().filter_map(|(key, it)| Some((key.to_owned(), it?))).collect();
    for (number, disk) in guest.disks.iter().enumerate() {
        let size = written::size(disk.bytes.next_multiple_of(1 << 20).max(SMALLEST_DISK));
        keys.extend([(format!("disks[{number}].size"), size), (format!("disks[{number}].image"), "blank".to_owned())]);
    }
    let cards = if *bridges == ["none"] { &[] } else { &described.interfaces[..] };
    let miscounted = format!("{name} has {} network interfaces, and --bridge names {}", cards.len(), bridges.len());
    ensure!(bridges.len() <= 1 || bridges.len() == cards.len(), WrongUsage(miscounted));
    for (number, (own, mac)) in cards.iter().enumerate() {
        let Some(bridge) = bridges.get(number).or(bridges.first()).or(own.as_ref()) else {
            let what = format!("{name}: its network interface {} is not on a plain bridge", number + 1);
            return Err(
                refused(None, what, "name a bridge of the nodes: --bridge br0, or one for each interface").into()
            );
        };
        keys.push((format!("interfaces[{number}].bridge"), bridge.clone()));
        keys.extend(mac.clone().map(|mac| (format!("interfaces[{number}].mac"), mac)));
    }
    let number = setup.answers.vms.len();
    let named = edit::set(setup.text()?, &format!("vms[{number}].name"), name)?;
    Ok((with_vm(&named, number, &keys)?, (file, guest.definition.clone())))
}
