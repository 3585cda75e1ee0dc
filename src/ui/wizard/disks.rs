//! Questions about the devices that DRBD mirrors, chosen from the devices found. A device that contains data must be
//! confirmed by its serial number.

use super::question::{Choice, ChoiceEffect, Question, Values};
use super::{QuestionContext, system};
use crate::answers::Create;
use crate::answers::system::VM_DEVICE;
use crate::pair::device::{MIN_SIZE, bytes, describe_disk, is_unique_serial};
use crate::pair::facts::disk::{Content, Disk, stable_path};
use crate::pair::lvm::GROUP;

const PART: &str = "Storage";

/// Whether the draft says that each VM gets a mirror of its own.
pub(super) fn is_drbd_per_vm(known: &QuestionContext<'_>) -> bool {
    known.draft.get("storage.layout").as_deref() == Some("drbd-per-vm")
}

/// Asks for each node's device, for consent if the device contains data, and for the size if the device is to be
/// created.
pub(super) fn devices(known: &QuestionContext<'_>) -> Option<Question> {
    for n in 0..known.draft.machines() {
        let path = format!("nodes[{n}].device");
        if !known.draft.has("storage.device")
            && !known.draft.has(&path)
            && !known.draft.has(&format!("nodes[{n}].volume_group"))
        {
            let text = if is_drbd_per_vm(known) {
                format!("Which device of {} takes the disks of the virtual machines?", known.name(n))
            } else {
                format!("Which device of {} is mirrored by DRBD?", known.name(n))
            };
            let mut choices = choices(known, n);
            // A disk that was left out of the system is probably meant for the VMs.
            choices.extend(system::rest_of_disks(known, n));
            let why = known.step("partition", "nodes[].device");
            if choices.iter().any(Choice::is_enabled) {
                let is_obvious = is_only_free_space(&choices);
                let question = Question::choose(path, PART, text, choices).because(why);
                return Some(question.proposed_if(is_obvious, format!("Device of {}", known.name(n))));
            }
            let text =
                format!("No free device was found on {}. Path of the device that DRBD should mirror", known.name(n));
            let reason = |choice: &Choice| match &choice.take {
                ChoiceEffect::Disabled(why) => Some(format!("{}: {why}.", choice.label)),
                ChoiceEffect::Values(_) => None,
            };
            let reasons: Vec<String> = choices.iter().filter_map(reason).collect();
            let hint = if reasons.is_empty() { why.0 } else { reasons.join(" ") };
            return Some(Question::text(path, PART, text, None).because((hint, why.1)));
        }
        if let Some(question) = consent(known, n) {
            return Some(question);
        }
    }
    let made = (0..2).any(|n| known.draft.get(&format!("@device:{n}")).as_deref() == Some("made"));
    (made && !known.draft.has("storage.create")).then(|| {
        let room = |n: usize| match known.draft.get(&format!("nodes[{n}].volume_group")) {
            Some(group) => known.facts[n].setup.volume_groups.get(&group).copied(),
            None => known.facts[n].size(&known.draft.get(&format!("nodes[{n}].device"))?, Create::Rest),
        };
        let room = (0..2).filter_map(room).min();
        let room = room.map_or_else(String::new, |room| format!(" (`rest` is {} on both)", bytes(room)));
        let kind = if known.draft.has("nodes[0].volume_group") { "logical volume" } else { "partition" };
        let text = format!("How large should the new {kind} be?{room}");
        Question::text("storage.create", PART, text, Some("rest".to_owned()))
            .proposed(format!("Size of the {kind}"))
            .because(known.step("partition", "storage.create"))
    })
}

/// Whether unallocated space is all that can be chosen. An existing device is never proposed, even if it looks empty: it
/// may hold data that is not recognised.
fn is_only_free_space(choices: &[Choice]) -> bool {
    let usable: Vec<&Choice> = choices.iter().filter(|choice| choice.is_enabled()).collect();
    let is_made =
        |(path, value): &(String, String)| path.starts_with("@device:") && value == "made" || value == VM_DEVICE;
    matches!(usable[..], [Choice { take: ChoiceEffect::Values(values), .. }] if values.iter().any(is_made))
}

/// Why a device can't be used at all; `None` if it can be used.
fn obstacle(disk: &Disk, size: u64, uses: &[String]) -> Option<String> {
    if let Some(first) = uses.first() {
        return Some(first.clone());
    }
    if disk.read_only {
        return Some("write-protected".to_owned());
    }
    (size < MIN_SIZE).then(|| format!("too small: DRBD needs {}", bytes(MIN_SIZE)))
}

/// The names that identify a disk in `erase`, the serial number first.
fn names(disk: &Disk) -> Vec<String> {
    std::iter::once(&disk.serial).filter(|serial| is_unique_serial(serial)).chain(&disk.by_id).cloned().collect()
}

fn choices(known: &QuestionContext<'_>, n: usize) -> Vec<Choice> {
    let (mut free, mut held, mut not) = (Vec::new(), Vec::new(), Vec::new());
    // `is` is `there` for an existing device, and `made` for a device that will be created.
    let take = |device: String, is: &str| -> Values {
        vec![(format!("nodes[{n}].device"), device), (format!("@device:{n}"), is.to_owned())]
    };
    for disk in known.facts[n].disks.iter().filter(|disk| !system::is_taken(known, n, disk)) {
        let mut offer = |label: String, device: String, size: u64, content: &Content, uses: &[String]| {
            if let Some(why) = obstacle(disk, size, uses) {
                return not.push(Choice::disabled(label, why));
            }
            let values = take(device, "there");
            match content.describe() {
                None => free.push(Choice::values(format!("{label}, no data recognised on it"), values)),
                Some(what) if names(disk).is_empty() => {
                    not.push(Choice::disabled(
                        format!("{label}, holds {what}"),
                        "no serial to confirm it with: erase it by hand",
                    ));
                }
                Some(what) => held.push(Choice::values(format!("{label}, holds {what}: will be erased"), values)),
            }
        };
        if disk.table.is_empty() {
            offer(
                format!("{}: the whole disk", describe_disk(disk)),
                stable_path(&disk.path(), &disk.by_id),
                disk.bytes,
                &disk.content,
                &disk.uses,
            );
            continue;
        }
        for part in disk.parts.iter().filter(|part| !part.extended) {
            let name = part.path.trim_start_matches("/dev/");
            let label = format!("{name}, {} on {}", bytes(part.bytes), describe_disk(disk));
            offer(label, stable_path(&part.path, &part.by_id), part.bytes, &part.content, &part.uses);
        }
        let number = disk.next_number();
        let logical = disk.table == "dos" && number > 4;
        if disk.free_bytes() >= MIN_SIZE && !logical && !disk.read_only {
            let path = disk.partition_path(number);
            let device = disk.stable_partition_path(number);
            let label = format!(
                "{}: free space, {}; {} will be created",
                describe_disk(disk),
                bytes(disk.free_bytes()),
                path.trim_start_matches("/dev/")
            );
            free.push(Choice::values(label, take(device, "made")));
        }
    }
    for (group, room) in
        known.facts[n].setup.volume_groups.iter().filter(|(group, _)| is_drbd_per_vm(known) && *group != GROUP)
    {
        let label = format!("volume group {group}: free space, {}", bytes(*room));
        if *room < MIN_SIZE {
            not.push(Choice::disabled(label, "its logical volumes take all of it; shrink one, or add a disk"));
        } else {
            let values =
                [(format!("nodes[{n}].volume_group"), group.clone()), (format!("@device:{n}"), "made".to_owned())];
            free.push(Choice::values(format!("{label}; {group}/hapair will be created"), values.to_vec()));
        }
    }
    for volume in known.facts[n].volumes.iter().filter(|volume| volume.kind != "mpath") {
        let label = format!("{}, {} {}", volume.path, bytes(volume.bytes), volume.kind);
        if is_drbd_per_vm(known) && volume.kind == "lvm" {
            not.push(Choice::disabled(label, "a logical volume can't be divided among VMs"));
            continue;
        }
        match (volume.uses.first(), volume.content.describe()) {
            (Some(used), _) => not.push(Choice::disabled(label, used.clone())),
            (None, Some(what)) => not.push(Choice::disabled(format!("{label}, holds {what}"), "erase it by hand")),
            (None, None) => free.push(Choice::values(label, take(volume.persistent_path(), "there"))),
        }
    }
    free.into_iter().chain(held).chain(not).collect()
}

/// Asks for consent to erase a device that was chosen in the wizard. The user consents by typing the serial number.
fn consent(known: &QuestionContext<'_>, n: usize) -> Option<Question> {
    let path = format!("nodes[{n}].erase");
    if known.draft.get(&format!("@device:{n}")).as_deref() != Some("there") || known.draft.has(&path) {
        return None;
    }
    let device = known.draft.get(&format!("nodes[{n}].device"))?;
    let (disk, part) = known.facts[n].locate_device(&device)?;
    let what = part.map_or(&disk.content, |part| &part.content).describe()?;
    let names = names(disk);
    let shown = names.first().cloned().unwrap_or_default();
    let text = format!("{device} of {} holds {what}. To have it erased, type its serial ({shown})", known.name(n));
    let key = path.clone();
    let check = move |typed: &str| {
        if names.iter().any(|name| name == typed) {
            return Ok(vec![(key.clone(), typed.to_owned())]);
        }
        Err(format!(
            "`{typed}` does not name this disk; it is {}. Press Esc to choose another device.",
            names.join(", ")
        ))
    };
    // The id names the device, so that the consent is not kept for another partition of the same disk.
    Some(
        Question::checked(format!("{path} {device}"), PART, text, None, check)
            .because(known.step("partition", "nodes[].erase")),
    )
}
