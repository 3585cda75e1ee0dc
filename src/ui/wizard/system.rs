//! Questions about the Debian that hapair installs on a server that runs the live system.

use std::sync::Arc;

use anyhow::Result;
use sha_crypt::{Sha512Params, sha512_check, sha512_simple};

use super::question::{Check, Choice, Kind, Question};
use super::{MACHINES, QuestionContext, Wizard};
use crate::answers::fields::{self, Requirement};
use crate::answers::load::{size, value};
use crate::answers::system::VM_DEVICE;
use crate::pair::device::{bytes, describe_disk, is_unique_serial};
use crate::pair::facts::Facts;
use crate::pair::facts::disk::Disk;
use crate::plan::action::system_disks::{smallest_disk, vm_space};

const PART: &str = "Operating system";
const HASH: &str = "system.root_password_hash";
/// Draft note: the hash of the password as it was first typed.
const FIRST_HASH: &str = "@root_password";
const SHORTEST_PASSWORD: usize = 8;

/// Draft note about a system disk: the word that gives consent, and what the disk holds. Empty for a blank disk.
fn loss_note(serial: &str) -> String {
    format!("@loss:{serial}")
}

fn serials(draft: &super::draft::Draft, n: usize, key: &str) -> Vec<String> {
    (0..2).filter_map(|index| draft.get(&format!("nodes[{n}].{key}[{index}]"))).collect()
}

pub(super) fn question(known: &QuestionContext<'_>) -> Option<Question> {
    let live = || (0..known.draft.machines()).filter(|n| known.facts[*n].is_live);
    live().next()?;
    (live().find_map(|n| disks(known, n).or_else(|| consent(known, n))))
        .or_else(|| name_server(known))
        .or_else(|| time_zone(known))
        .or_else(|| password(known))
}

/// Why a disk can't hold the system; `None` if it can.
fn obstacle(disk: &Disk) -> Option<String> {
    let mut uses = disk.uses.iter().chain(disk.parts.iter().flat_map(|part| &part.uses));
    if uses.any(|it| it.contains("/run/hapair-live/medium")) {
        Some("the server was booted from it".to_owned())
    } else if disk.bytes < smallest_disk(0) {
        Some(format!("too small: the system needs {}", bytes(smallest_disk(0))))
    } else if !is_unique_serial(&disk.serial) || value::serial(&disk.serial).is_err() {
        Some("it has no serial number by which to recognize it".to_owned())
    } else {
        disk.read_only.then(|| "write-protected".to_owned())
    }
}

fn disks(known: &QuestionContext<'_>, n: usize) -> Option<Question> {
    let key = format!("nodes[{n}].system_disks");
    if known.draft.has(&key) {
        return None;
    }
    let (mut usable, unusable): (Vec<&Disk>, Vec<&Disk>) =
        known.facts[n].disks.iter().partition(|it| obstacle(it).is_none());
    // The smallest internal disks are most likely those that were bought for the system.
    usable.sort_by_key(|disk| (disk.transport == "usb", disk.bytes));
    let choice = |label: String, disks: &[&Disk]| {
        Choice::values(
            label,
            disks.iter().enumerate().map(|(index, disk)| (format!("{key}[{index}]"), disk.serial.clone())).collect(),
        )
    };
    let are_alike =
        |two: &&[&Disk]| two[0].bytes.abs_diff(two[1].bytes) < two[0].bytes / 10 && two[0].sector == two[1].sector;
    let mirrors = usable.windows(2).filter(are_alike);
    let mut choices: Vec<Choice> = mirrors
        .map(|two| choice(format!("RAID 1: {} and {}", describe_disk(two[0]), describe_disk(two[1])), two))
        .collect();
    choices.extend(usable.iter().map(|disk| choice(describe_disk(disk), &[disk])));
    choices.extend(unusable.iter().filter_map(|disk| Some(Choice::disabled(describe_disk(disk), obstacle(disk)?))));
    let (name, why) = (known.name(n), known.step("system-disks", "nodes[].system_disks"));
    if usable.is_empty() {
        let reasons: Vec<String> =
            unusable.iter().filter_map(|disk| Some(format!("{}: {}.", describe_disk(disk), obstacle(disk)?))).collect();
        let check = |_: &str| {
            Err("Fit a disk, or create a volume in the RAID controller. Then quit with Ctrl-C, and start again."
                .to_owned())
        };
        return Some(
            Question::checked(key, PART, format!("{name} has no disk for a system"), None, check)
                .because((reasons.join(" "), why.1)),
        );
    }
    let hint = "With RAID 1, the server survives the failure of either disk. The rest of the disks can store the VMs."
        .to_owned();
    let question =
        Question::choose(key, PART, format!("On which disks should Debian be installed on {name}?"), choices);
    Some(question.proposed_if(false, format!("System disks of {name}")).because((hint, why.1)))
}

/// Asks for the serial number of the next system disk that holds data.
fn consent(known: &QuestionContext<'_>, n: usize) -> Option<Question> {
    let given = serials(known.draft, n, "erase_system_disks");
    serials(known.draft, n, "system_disks").into_iter().find_map(|serial| {
        let note = known.draft.get(&loss_note(&serial))?;
        let (word, what) = note.split_once(' ').filter(|(word, _)| !given.iter().any(|it| it == word))?;
        let values = vec![(format!("nodes[{n}].erase_system_disks[{}]", given.len()), word.to_owned())];
        let text =
            format!("The disk {serial} of {} holds {what}. To destroy that, type its serial number", known.name(n));
        let id = format!("nodes[{n}].erase_system_disks {serial}");
        let check = move |typed: &str| {
            if typed == serial {
                Ok(values.clone())
            } else {
                Err("That is not its serial number. Esc goes back to the disks.".to_owned())
            }
        };
        let hint = "The disk is erased only after the review.".to_owned();
        Some(
            Question::checked(id, PART, text, None, check)
                .because((hint, known.step("system-disks", "nodes[].erase_system_disks").1)),
        )
    })
}

/// The choice of the rest of the system disks as a node's device; `None` for a node without system disks.
pub(super) fn rest_of_disks(known: &QuestionContext<'_>, n: usize) -> Option<Choice> {
    let serials = serials(known.draft, n, "system_disks");
    let smallest =
        known.facts[n].disks.iter().filter(|disk| serials.contains(&disk.serial)).map(|disk| disk.bytes).min()?;
    let Requirement::Default(default) = fields::find("system.size")?.need else { return None };
    let root_mib = size::system(&known.draft.get("system.size").unwrap_or(default.to_owned())).ok()?;
    let label = format!("the rest of the system disks, {}", bytes(vm_space(smallest, root_mib)));
    Some(if smallest < smallest_disk(root_mib) {
        Choice::disabled(label, format!("too small beside the system's {}", bytes(root_mib << 20)))
    } else {
        Choice::value(label, format!("nodes[{n}].device"), VM_DEVICE)
    })
}

/// Whether a disk of a live system is out of the question as a device: a system disk, or the stick.
pub(super) fn is_taken(known: &QuestionContext<'_>, n: usize, disk: &Disk) -> bool {
    known.facts[n].is_live
        && (serials(known.draft, n, "system_disks").contains(&disk.serial) || obstacle(disk).is_some())
}

fn name_server(known: &QuestionContext<'_>) -> Option<Question> {
    let gateway =
        known.draft.get("nodes[0].interfaces[0].gateway").filter(|_| !known.draft.has("system.name_servers"))?;
    let default = known.facts[0].setup.name_server.map_or(gateway, |address| address.to_string());
    let question = Question::text("system.name_servers[0]", PART, "Address of your DNS server", Some(default));
    Some(question.proposed("DNS server").because(known.step("system-files", "system.name_servers")))
}

fn time_zone(known: &QuestionContext<'_>) -> Option<Question> {
    const KEY: &str = "system.time_zone";
    let question = Question::text(KEY, PART, "Time zone, such as Europe/Berlin", Some("Etc/UTC".to_owned()));
    (!known.draft.has(KEY)).then(|| question.proposed("Time zone").because(known.step("system-files", KEY)))
}

/// Asks twice for root's password, because a mistyped one would lock the user out of both servers.
fn password(known: &QuestionContext<'_>) -> Option<Question> {
    if known.draft.has(HASH) {
        return None;
    }
    let file = format!("{}.root-password-hash", known.draft.get("cluster").unwrap_or_default());
    let (id, text, check): (_, _, Check) = match known.draft.get(FIRST_HASH) {
        None => {
            let check = |typed: &str| {
                if typed.chars().count() < SHORTEST_PASSWORD {
                    return Err(format!("Use at least {SHORTEST_PASSWORD} characters."));
                }
                let hash = sha512_simple(typed, &Sha512Params::default()).map_err(|error| format!("{error:?}"))?;
                Ok(vec![(FIRST_HASH.to_owned(), hash)])
            };
            (FIRST_HASH, "New password for root on both servers", Arc::new(check))
        }
        Some(hash) => {
            let check = move |typed: &str| {
                sha512_check(typed, &hash).map_err(|_| "The passwords differ. Esc goes back to the first.")?;
                Ok(vec![(HASH.to_owned(), format!("file:{file}")), (format!("@secret:{file}"), hash.clone())])
            };
            (HASH, "The password again", Arc::new(check))
        }
    };
    let hint = "You log in with it at the console, which has the US keyboard layout. SSH accepts only keys for root."
        .to_owned();
    Some(Question::new(id, PART, text, Kind::Secret { check }).because((hint, known.step("system-files", HASH).1)))
}

impl Wizard<'_> {
    /// Notes what each chosen system disk holds.
    pub(super) fn inspect_system_disks(&mut self, facts: &[Facts; 2]) -> Result<()> {
        for n in (0..self.draft.machines()).filter(|n| facts[*n].is_live) {
            let Some(reach) = self.reach(MACHINES[n]) else { continue };
            for serial in serials(&self.draft, n, "system_disks") {
                if !self.draft.has(&loss_note(&serial)) {
                    // If the disk can't be read now, the review finds its data.
                    let loss =
                        self.wait(&format!("reading the disk {serial}"), |it| it.inspect_disk(&reach, &serial))?;
                    let note = loss.map(|loss| format!("{} {}", loss.consent, loss.what)).unwrap_or_default();
                    self.draft = self.draft.with(&vec![(loss_note(&serial), note)])?;
                }
            }
        }
        Ok(())
    }
}
