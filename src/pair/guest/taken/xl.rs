//! An existing guest of Xen.

use super::{Described, Place};
use crate::pair::guest::xl::{Assignments, is_cd, option, target};

pub(super) fn describe(text: &str) -> Result<Described, String> {
    let guest = Assignments::read(text);
    let one = |key: &str| guest.one(key);
    let disks: Vec<String> =
        guest.all("disk").iter().filter(|disk| !is_cd(disk)).map(|disk| target(disk).to_owned()).collect();
    if let Some(disk) = disks.iter().find(|disk| !disk.starts_with('/')) {
        return Err(format!("its disk {disk:?} is not a local file or device; copy it to one, and name that"));
    }
    if disks.is_empty() {
        return Err("it has no disk, so it is not the configuration of a guest that can be taken over".to_owned());
    }
    let given = |card: &str, key: &str| option(card, key).filter(|value| !value.is_empty()).map(str::to_owned);
    Ok(Described {
        memory_mib: one("memory").or_else(|| one("maxmem")).and_then(|mib| mib.parse().ok()),
        vcpus: one("vcpus").and_then(|number| number.parse().ok()),
        uefi: ["firmware", "bios"].into_iter().filter_map(one).any(|firmware| ["uefi", "ovmf"].contains(&firmware)),
        uefi_variables: None,
        disks,
        interfaces: guest
            .all("vif")
            .iter()
            .map(|card| (given(card, "bridge"), given(card, "mac").map(|mac| mac.to_ascii_lowercase())))
            .collect(),
    })
}

/// The name that the guest has for a disk, such as `xvda2`.
fn device(disk: &str) -> Option<&str> {
    let words = disk.split(',').map(|word| word.trim().trim_start_matches("vdev="));
    let named = |word: &&str| {
        let rest = ["xvd", "hd", "sd"].iter().find_map(|kind| word.strip_prefix(kind));
        rest.is_some_and(|rest| !rest.is_empty() && rest.chars().all(|c| c.is_ascii_alphanumeric()))
    };
    words.skip_while(|word| word.starts_with('/')).find(named)
}

/// The last assignment counts, so what the pair decides is written at the end.
pub(super) fn adapt(text: &str, place: &Place<'_>) -> String {
    let guest = Assignments::read(text);
    // The guest's own configuration refers to its disks by these names. Disks that were added get the next free ones.
    let mut names: Vec<String> = guest
        .all("disk")
        .iter()
        .filter(|disk| !is_cd(disk))
        .filter_map(|disk| device(disk))
        .map(str::to_owned)
        .collect();
    for letter in 'a'..='z' {
        let name = format!("xvd{letter}");
        if !names.iter().any(|known| known.starts_with(&name)) {
            names.push(name);
        }
    }
    let disks = place.disks.iter().zip(&names);
    let disks = disks.map(|(path, name)| format!("\"format=raw,vdev={name},access=rw,target={path}\""));
    let cards = place.interfaces.iter().enumerate().map(|(number, (bridge, mac))| {
        let own = guest.all("vif").get(number).map(String::as_str).unwrap_or_default().split(',').map(str::trim);
        let own =
            own.filter(|part| !part.is_empty() && option(part, "mac").is_none() && option(part, "bridge").is_none());
        let options: Vec<String> =
            [format!("mac={mac}"), format!("bridge={bridge}")].into_iter().chain(own.map(str::to_owned)).collect();
        format!("\"{}\"", options.join(","))
    });
    let lacks_uuid = guest.one("uuid").is_none() && !place.uuid.is_empty();
    let uuid = if lacks_uuid { format!("uuid = \"{}\"\n", place.uuid) } else { String::new() };
    format!(
        "{}\n\n# From here on written by hapair: this replaces what is above.\nname = \"{}\"\n{uuid}memory = {}\nmaxmem = {}\nvcpus = {}\nmaxvcpus = {}\ndisk = [ {} ]\nvif = [ {} ]\n",
        text.trim_end(),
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

    const GUEST: &str = "# A guest of xen-tools\nbootloader = 'pygrub'\nvcpus = '2'\nmemory = '1024'\nroot = '/dev/xvda2 ro'\n\
        disk = [\n  'phy:/dev/vg0/mail-disk,xvda2,w',\n  'phy:/dev/vg0/mail-swap,xvda1,w',\n  '/srv/a.iso,raw,hdc,cdrom',\n]\n\
        name = 'mail'\nvif = [ 'ip=192.0.2.9 ,mac=00:16:3E:5A:6B:7C,bridge=br0' ]\nuuid = 'c0ffee00-0000-4000-8000-000000000001'\n";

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
        let place = Place {
            uuid: "",
            machine_version: "",
            tcg: false,
            name: "post",
            memory_mib: 2048,
            vcpus: 4,
            disks: &["/dev/drbd1", "/dev/drbd1001"],
            block: true,
            interfaces: &[("br1", "00:16:3e:5a:6b:7c")],
            uefi: None,
        };
        let text = adapt(GUEST, &place);
        let again = describe(&text).expect("a guest");
        assert_eq!((again.memory_mib, again.vcpus), (Some(2048), Some(4)));
        assert_eq!(again.disks, place.disks);
        assert_eq!(again.interfaces, [(Some("br1".to_owned()), Some("00:16:3e:5a:6b:7c".to_owned()))]);
        assert!(text.contains("uuid = 'c0ffee00") && text.contains("bootloader = 'pygrub'"), "{text}");
        assert!(text.contains("vdev=xvda2,access=rw,target=/dev/drbd1\", \"format=raw,vdev=xvda1,"), "{text}");
        assert!(text.ends_with("vif = [ \"mac=00:16:3e:5a:6b:7c,bridge=br1,ip=192.0.2.9\" ]\n"), "{text}");
    }
}
