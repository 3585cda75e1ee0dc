//! Imports the `xl` configuration of an existing Xen guest.

use super::{GuestDescription, GuestResources};
use crate::pair::guest::PYGRUB;
use crate::pair::guest::xl::{Assignments, is_cd, option, target};

/// The keys that set what xl does when the guest stops.
const ON_END: [&str; 5] = ["on_poweroff", "on_reboot", "on_watchdog", "on_crash", "on_soft_reset"];

/// The formats and modes of access of a disk, which may be given without their keys.
const POSITIONAL: [&str; 10] = ["", "raw", "qcow", "qcow2", "vhd", "qed", "r", "ro", "w", "rw"];

/// The settings that can't stay as they are: key, new value, and why.
fn replaced(guest: &Assignments) -> Vec<(&'static str, String, &'static str)> {
    let mut found = Vec::new();
    for key in ON_END {
        let new = match guest.first(key) {
            Some("preserve") => "destroy",
            Some("rename-restart") => "restart",
            _ => continue,
        };
        found.push((key, new.to_owned(), "a dead guest that Xen still lists would keep its disk"));
    }
    if let Some(order) = guest.first("boot").filter(|order| order.contains('d')) {
        let new = if order.contains('c') { order.replace('d', "") } else { order.replace('d', "c") };
        found.push(("boot", new, "it has no CD drive"));
    }
    if guest.first("bootloader").is_some_and(|path| path.rsplit('/').next() == Some("pygrub")) {
        found.push(("bootloader", PYGRUB.to_owned(), "pygrub itself would read its disk as root"));
    }
    found
}

/// Quotes text as an xl string.
fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\"").replace(char::is_control, " "))
}

/// The parameters of a disk specification, excluding the path.
fn parameters(disk: &str) -> impl Iterator<Item = &str> {
    let has_path = disk.split(',').next().is_some_and(|first| !first.contains('=') || first.trim().starts_with('/'));
    disk.split(',').map(str::trim).skip(has_path.into()).take_while(|word| !word.starts_with("target="))
}

fn is_read_only(disk: &str) -> bool {
    parameters(disk).any(|word| ["r", "ro"].contains(&word.trim_start_matches("access=")))
}

/// The disk options that the pair's disk does not preserve.
fn lost_options(disk: &str) -> Vec<&str> {
    let is_lost = |word: &&str| match word.split_once('=') {
        Some((key, _)) => !["format", "vdev", "access", "devtype"].contains(&key.trim()),
        None => !(POSITIONAL.contains(word) || device(&format!(",{word}")).is_some()),
    };
    parameters(disk).filter(is_lost).collect()
}

/// The drive letters of a device name: `hda`, `sda` and `xvda1` all refer to the guest's first disk.
fn letters(device: &str) -> &str {
    let rest = ["xvd", "hd", "sd"].iter().find_map(|kind| device.strip_prefix(kind));
    rest.unwrap_or_default().trim_end_matches(|c: char| c.is_ascii_digit())
}

pub(super) fn describe(text: &str) -> Result<GuestDescription, String> {
    let guest = Assignments::read(text);
    let unreadable = |line| {
        format!("line {line}: xl reads only strings in quotes, numbers and lists of them; write the value itself")
    };
    let mut obstacles = Vec::from_iter(guest.unreadable_line().map(unreadable));
    let one = |key: &str| guest.first(key);
    let (cds, own): (Vec<&String>, Vec<&String>) = guest.all("disk").iter().partition(|disk| is_cd(disk));
    let mut changes: Vec<String> = cds.iter().map(|cd| format!("its CD drive is removed: {cd}")).collect();
    for disk in own {
        if let Some(resource) = disk.trim().strip_prefix("drbd:").and_then(|rest| rest.split(',').next()) {
            return Err(format!(
                "its disk is the DRBD resource {resource}: make that Primary, and write phy: and the device that `drbdadm sh-dev {resource}` prints"
            ));
        }
        if device(disk).is_none() {
            obstacles.push(format!("the guest's name for its disk {disk:?} can't be read; use one like xvda or hda"));
        }
        let lost = lost_options(disk);
        if !lost.is_empty() {
            changes.push(format!("its disk {} loses its own options ({})", target(disk), lost.join(", ")));
        }
    }
    let hvm = [one("type"), one("builder")].contains(&Some("hvm"));
    changes.extend(replaced(&guest).iter().map(|(key, new, why)| format!("its {key} becomes \"{new}\": {why}")));
    if one("maxmem").is_some_and(|most| one("memory").is_some_and(|memory| memory != most)) {
        changes.push("its memory can't grow while it runs".to_owned());
    }
    if one("maxvcpus").is_some_and(|most| one("vcpus") != Some(most)) {
        changes.push("its maxvcpus is not kept: no processor can be added while it runs".to_owned());
    }
    let paravirtual = !hvm && one("type") != Some("pvh");
    if paravirtual {
        changes.push(
            "as a PV guest it is moved by a stop and a start, because Debian's Xen can't migrate it live; type = \"pvh\" can, from Linux 4.11 on".to_owned(),
        );
    }
    let disks: Vec<String> =
        guest.all("disk").iter().filter(|disk| !is_cd(disk)).map(|disk| target(disk).to_owned()).collect();
    if let Some(disk) = disks.iter().find(|disk| !disk.starts_with('/')) {
        return Err(format!("its disk {disk:?} is not a local file or device; copy it to one, and name that"));
    }
    if disks.is_empty() {
        obstacles.push("it has no disk, so it is not the configuration of a guest that can be imported".to_owned());
        return Err(obstacles.remove(0));
    }
    let given = |card: &str, key: &str| option(card, key).filter(|value| !value.is_empty()).map(str::to_owned);
    Ok(GuestDescription {
        packages: if hvm { vec!["hvm"] } else { Vec::new() },
        changes,
        obstacles,
        paravirtual,
        memory_mib: one("memory").or_else(|| one("maxmem")).and_then(number),
        vcpus: one("vcpus").and_then(number).and_then(|count| count.try_into().ok()),
        uefi: ["firmware", "bios"].into_iter().filter_map(one).any(|firmware| ["uefi", "ovmf"].contains(&firmware)),
        secure_boot: false,
        uefi_variables: None,
        is_foreign_windows: false,
        disks,
        interfaces: guest
            .all("vif")
            .iter()
            .map(|card| (given(card, "bridge"), given(card, "mac").map(|mac| mac.to_ascii_lowercase())))
            .collect(),
    })
}

/// Refuses a guest that Xen would connect to Open vSwitch. The pair has plain bridges, so the guest would not start.
pub(super) fn require_plain_bridges(text: &str) -> Result<(), String> {
    let guest = Assignments::read(text);
    let uses_switch = |card: &&String| option(card, "script").is_some_and(|script| script.contains("openvswitch"));
    guest.all("vif").iter().find(uses_switch).map_or(Ok(()), |card| {
        Err(format!(
            "its network interface {card:?} uses Open vSwitch; delete its script, and name a plain bridge that is in its VLAN"
        ))
    })
}

/// Whether the disk at this path is raw; `None` if there is none. The format is a prefix, a word of its own, or has the key `format`.
pub(super) fn is_raw(text: &str, path: &str) -> Option<bool> {
    let guest = Assignments::read(text);
    let disk = guest.all("disk").iter().find(|disk| !is_cd(disk) && target(disk) == path)?.replace(path, "");
    Some(!disk.split([',', ':', '=']).any(|word| ["qcow", "qcow2", "vhd", "qed"].contains(&word.trim())))
}

/// Parses a number as xl does: hexadecimal after `0x`, and octal after `0`.
fn number(text: &str) -> Option<u64> {
    let (digits, radix) =
        text.strip_prefix("0x").map_or((text, if text.starts_with('0') { 8 } else { 10 }), |rest| (rest, 16));
    u64::from_str_radix(digits, radix).ok()
}

/// The name that the guest has for a disk, such as `xvda2`.
fn device(disk: &str) -> Option<&str> {
    let words = disk
        .split(',')
        .map(|word| word.trim().trim_start_matches("vdev=").trim_start_matches("ioemu:").trim_start_matches("/dev/"));
    let named = |word: &&str| {
        let rest = ["xvd", "hd", "sd"].iter().find_map(|kind| word.strip_prefix(kind));
        rest.is_some_and(|rest| !rest.is_empty() && rest.chars().all(|c| c.is_ascii_alphanumeric()))
    };
    // The first word is the path, unless it has a key.
    words
        .skip(usize::from(!disk.split(',').next()?.contains('=')))
        .take_while(|word| !word.starts_with("target="))
        .find(named)
}

/// In an xl file the last assignment wins, so the pair's settings are appended.
pub(super) fn adapt(text: &str, place: &GuestResources<'_>) -> String {
    let guest = Assignments::read(text);
    // The guest's own configuration refers to its disks by these names. Disks that were added get the next free ones.
    let own = guest.all("disk").iter().filter(|disk| !is_cd(disk));
    let mut drives: Vec<(String, bool)> =
        own.filter_map(|disk| Some((device(disk)?.to_owned(), is_read_only(disk)))).collect();
    for letter in ('a'..='z').map(String::from) {
        if !drives.iter().any(|(name, _)| letters(name) == letter) {
            drives.push((format!("xvd{letter}"), false));
        }
    }
    let disks = place.disks.iter().zip(&drives).map(|(path, (name, is_read_only))| {
        format!("\"format=raw,vdev={name},access={},target={path}\"", if *is_read_only { "ro" } else { "rw" })
    });
    let settings: String = replaced(&guest).iter().map(|(key, new, _)| format!("{key} = {}\n", quoted(new))).collect();
    let cards = place.interfaces.iter().enumerate().map(|(number, (bridge, mac))| {
        let own = guest.all("vif").get(number).map(String::as_str).unwrap_or_default().split(',').map(str::trim);
        let own =
            own.filter(|part| !part.is_empty() && option(part, "mac").is_none() && option(part, "bridge").is_none());
        let options: Vec<String> =
            [format!("mac={mac}"), format!("bridge={bridge}")].into_iter().chain(own.map(str::to_owned)).collect();
        quoted(&options.join(","))
    });
    let lacks_uuid = guest.first("uuid").is_none() && !place.uuid.is_empty();
    let uuid = if lacks_uuid { format!("uuid = \"{}\"\n", place.uuid) } else { String::new() };
    format!(
        "{}\n\n# From here on written by hapair: this replaces what is above.\nname = \"{}\"\n{uuid}{settings}memory = {}\nmaxmem = {}\nvcpus = {}\nmaxvcpus = {}\ndisk = [ {} ]\nvif = [ {} ]\n",
        text.trim_end().replace('\r', ""),
        place.name,
        place.memory_mib,
        place.memory_mib,
        place.vcpus,
        place.vcpus,
        disks.collect::<Vec<_>>().join(", "),
        cards.collect::<Vec<_>>().join(", "),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pair::guest::{Language, imported};

    const GUEST: &str = "# A guest of xen-tools\nbootloader = 'pygrub'\nvcpus = '2'\nmemory = '1024'\nroot = '/dev/xvda2 ro'\n\
        disk = [\n  'phy:/dev/vg0/mail-disk,xvda2,w',\n  'phy:/dev/vg0/mail-swap,xvda1,w',\n  '/srv/a.iso,raw,hdc,cdrom',\n]\n\
        name = 'mail'\nvif = [ 'ip=192.0.2.9 ,mac=00:16:3E:5A:6B:7C,bridge=br0' ]\nuuid = 'c0ffee00-0000-4000-8000-000000000001'\n";

    fn place<'a>(disks: &'a [&'a str], interfaces: &'a [(&'a str, &'a str)]) -> GuestResources<'a> {
        let (uuid, machine_version) = ("", "");
        GuestResources {
            name: "post",
            memory_mib: 2048,
            vcpus: 4,
            disks,
            block: true,
            interfaces,
            uuid,
            machine_version,
            tcg: false,
            common_cpu: None,
            tpm: None,
            uefi: None,
        }
    }

    #[test]
    fn a_guest_of_xen_is_described() {
        let found = describe(GUEST).expect("a guest");
        assert_eq!(found.disks, ["/dev/vg0/mail-disk", "/dev/vg0/mail-swap"]);
        assert_eq!((found.memory_mib, found.vcpus, found.uefi), (Some(1024), Some(2), false));
        assert_eq!(found.interfaces, [(Some("br0".to_owned()), Some("00:16:3e:5a:6b:7c".to_owned()))]);
        assert!(describe("memory = 512\n").is_err());
        assert!(describe("disk = [ 'vdev=xvda,target=rbd:pool/a' ]").is_err_and(|why| why.contains("rbd:pool/a")));
    }

    #[test]
    fn the_pair_gives_it_disks_and_network_and_keeps_the_rest() {
        let place = place(&["/dev/drbd1", "/dev/drbd1001"], &[("br1", "00:16:3e:5a:6b:7c")]);
        let text = adapt(GUEST, &place);
        let again = describe(&text).expect("a guest");
        assert_eq!((again.memory_mib, again.vcpus), (Some(2048), Some(4)));
        assert_eq!(again.disks, place.disks);
        assert_eq!(again.interfaces, [(Some("br1".to_owned()), Some("00:16:3e:5a:6b:7c".to_owned()))]);
        assert!(text.contains("uuid = 'c0ffee00") && text.contains("bootloader = 'pygrub'"), "{text}");
        assert!(text.contains("vdev=xvda2,access=rw,target=/dev/drbd1\", \"format=raw,vdev=xvda1,"), "{text}");
        assert!(text.ends_with("vif = [ \"mac=00:16:3e:5a:6b:7c,bridge=br1,ip=192.0.2.9\" ]\n"), "{text}");
    }

    #[test]
    fn what_can_not_stay_is_replaced_and_reported() {
        let old = "type = 'hvm'\nboot = 'ndc'\non_watchdog = 'preserve'\non_reboot = 'rename-restart'\n\
            disk = [ 'tap:aio:/a:1,sda,w', '/b:2,,hdc,r', 'vdev=xvdd,no-discard,backendtype=qdisk,target=/c,r' ]\n";
        let found = describe(old).expect("a guest");
        assert_eq!(found.disks, ["/a:1", "/b:2", "/c,r"]);
        for part in ["boot becomes \"nc\"", "on_watchdog", "on_reboot", "(no-discard, backendtype=qdisk)"] {
            assert!(found.changes.iter().any(|change| change.contains(part)), "{part}: {:?}", found.changes);
        }
        let text = adapt(old, &place(&["/1", "/2", "/3", "/4", "/5"], &[]));
        let new = Assignments::read(&text);
        assert_eq!(
            ["boot", "on_watchdog", "on_reboot"].map(|key| new.first(key)),
            ["nc", "destroy", "restart"].map(Some)
        );
        let drives: Vec<_> =
            new.all("disk").iter().flat_map(|disk| [option(disk, "vdev"), option(disk, "access")]).flatten().collect();
        assert_eq!(drives.join(" "), "sda rw hdc ro xvdd rw xvdb rw xvde rw");
    }

    #[test]
    fn the_notations_of_xm_are_read_as_xl_reads_them_or_refused() {
        let old = "builder = 'hvm'\r\nmemory = 0x400\r\ndisk = [ 'phy:/dev/a,ioemu:hda,w' ]\r\ndisk += [ 'phy:/dev/b,hdb,w' ]\r\n";
        let found = describe(old).expect("a guest");
        assert_eq!(
            (found.disks.join(" "), found.memory_mib, found.packages),
            ("/dev/a /dev/b".to_owned(), Some(1024), vec!["hvm"])
        );
        let place = place(&["/1", "/2"], &[]);
        let text = adapt(old, &place);
        assert!(
            text.contains("vdev=hda,access=rw,target=/1") && text.contains("vdev=hdb,") && !text.contains('\r'),
            "{text}"
        );
        for (part, new, why) in [
            ("0x400", "64 * 32", "line 2: "),
            ("phy:/dev/a", "drbd:web", "sh-dev web"),
            ("hdb", "0x301", "can't be read"),
        ] {
            let found = imported::describe(Language::Xl, &old.replace(part, new));
            assert!(found.is_err_and(|said| said.contains(why)), "{why}");
        }
        // A guest with this obstacle may already be running on a pair, so `read` still accepts it.
        assert!(
            imported::read(Language::Xl, &old.replace("hdb", "0x301")).is_ok_and(|guest| guest.obstacles.len() == 1)
        );
    }
}
