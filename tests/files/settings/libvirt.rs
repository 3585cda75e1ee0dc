use hapair::pair::guest::Language;
use hapair::pair::guest::imported;

use super::{WINDOWS, assert_has, assert_lacks, on_pair};

pub(super) fn domain(elements: &str, devices: &str) -> String {
    format!(
        "<domain type='kvm'>\n<name>a</name>\n<memory unit='KiB'>524288</memory><vcpu placement='static'>8</vcpu>{elements}
         <os><type machine='pc-q35-7.2'>hvm</type></os><devices><emulator>/usr/bin/kvm</emulator>
         <disk type='file'><driver name='qemu' type='qcow2'/><source file='/a'/><target dev='vda'/></disk>{devices}</devices></domain>"
    )
}

/// The domain on the pair, and the changes that the import reports.
fn imported(text: &str) -> (String, String) {
    let (stored, changes) = imported::prepare(Language::Libvirt, text).unwrap();
    let more = imported::describe(Language::Libvirt, &stored).unwrap().changes;
    (on_pair(&stored, None), [changes, more].concat().join("\n"))
}

#[test]
fn whatever_a_domain_loses_is_named() {
    let with = |devices| imported(&domain("<cpu mode='host-model' check='partial'/><novel a='1'/>", devices));
    let (kept, said) =
        with("<interface type='bridge'><mac address='52:54:00:00:00:02'/><source bridge='br1'/></interface>");
    assert_eq!(said, "");
    assert_has(&kept, &["<novel a='1'/>"]);
    for (device, named) in [
        (
            "<interface type='direct'><source dev='eth1'/></interface>",
            "network interface 1 loses <interface type=direct>, <source dev=eth1>",
        ),
        ("<interface type='bridge' trustGuestRxFilters='yes'/>", "trustGuestRxFilters=yes"),
        ("<disk snapshot='no'><source file='/b'/><target dev='vdb'/></disk>", "its disk vdb loses <disk snapshot=no>"),
        (
            "<disk><source file='/b'><slices><slice offset='9'/></slices></source><target dev='vdb'/></disk>",
            "<slice offset=9>",
        ),
        ("<tpm><backend type='emulator' version='1.2'/></tpm>", "version=1.2"),
    ] {
        assert_has(&with(device).1, &[named]);
    }
}

#[test]
fn a_card_of_open_vswitch_becomes_a_plain_one_that_needs_a_bridge_in_its_vlan() {
    let card = "<interface type='bridge'><source bridge='br0'/><vlan trunk='yes'><tag id='7'/><tag id='8'/></vlan>\
        <virtualport type='openvswitch'/></interface>";
    let (running, said) = imported(&domain("", card));
    assert_lacks(&running, &["vlan", "virtualport"]);
    assert_has(&said, &["VLAN 7 and 8", "openvswitch"]);
    let (stored, _) = imported::prepare(Language::Libvirt, &domain("", card)).unwrap();
    assert_eq!(imported::describe(Language::Libvirt, &stored).unwrap().interfaces, [(None, None)]);
}

#[test]
fn the_machine_type_of_any_distribution_is_replaced() {
    for (old, new) in [
        ("pc-i440fx-trusty", "pc-i440fx-7.2"),
        ("pc-q35-plucky-hpb", "pc-q35-7.2"),
        ("pc-i440fx-2.12-hpb", "pc-i440fx-7.2"),
        ("rhel6.6.0", "pc-i440fx-7.2"),
        ("pc-q35-4.0.1", "pc-q35-4.0.1"),
    ] {
        let (running, said) = imported(&domain("", "").replace("pc-q35-7.2", old));
        assert_has(&running, &[&format!("machine='{new}'")]);
        assert_eq!(said.contains(old), old != new, "{said}");
    }
}

#[test]
fn only_a_named_processor_model_stays() {
    for cpu in ["", "<cpu mode='host-passthrough'><cache mode='passthrough'/></cpu>", "<cpu mode='maximum'/>"] {
        let (running, said) = imported(&domain(cpu, ""));
        assert_has(&running, &["<cpu mode='host-model'/>"]);
        assert_has(&said, &["the pair's processor model"]);
        let (stored, _) = imported::prepare(Language::Libvirt, &domain(cpu, "")).unwrap();
        assert_has(&on_pair(&stored, Some(&["aes"])), &["kvm64", "name='aes'"]);
    }
    let named = "<cpu mode='custom'><model>Haswell</model></cpu>";
    let (stored, _) = imported::prepare(Language::Libvirt, &domain(named, "")).unwrap();
    assert_has(&on_pair(&stored, Some(&["aes"])), &[named]);
}

#[test]
fn windows_gets_what_it_lacks_and_keeps_its_own_choices() {
    let noted = "<metadata><o:os xmlns:o='urn:o' id='http://microsoft.com/win/11'/></metadata>";
    let enlightened = "<features><hyperv><spinlocks state='on' retries='4096'/></hyperv></features>\
        <cpu mode='host-model'><topology sockets='8' cores='1' threads='1'/></cpu><clock offset='utc'/>";
    for elements in [noted, enlightened] {
        let (running, said) = imported(&domain(elements, ""));
        assert_has(&running, &WINDOWS);
        assert_has(&running, &["offset='utc'"]);
        assert_has(&said, &["one socket"]);
        assert_lacks(&said, &["loses"]);
    }
    assert_has(&imported(&domain(enlightened, "")).0, &["retries='4096'"]);
    assert_lacks(&imported(&domain("<features><hyperv><synic state='off'/></hyperv></features>", "")).0, &["stimer"]);
    // A definition that is already on a pair keeps its hardware.
    assert_lacks(&on_pair(&domain(enlightened, ""), None), &["stimer", "cores='8'"]);
}

#[test]
fn secure_boot_stays_on_even_if_the_domain_only_implies_it() {
    for (os, is_secure) in [
        ("<os firmware='efi'><nvram>/a.fd</nvram>", true),
        ("<os><loader type='pflash'>/usr/share/OVMF/OVMF_CODE_4M.ms.fd</loader>", true),
        ("<os><loader type='pflash'>/usr/share/OVMF/OVMF_CODE_4M.fd</loader>", false),
        (
            "<os firmware='efi'><firmware><feature enabled='no' name='secure-boot'/></firmware><nvram>/a.fd</nvram>",
            false,
        ),
    ] {
        let (running, _) = imported(&domain("", "").replace("<os>", os));
        assert_eq!([running.contains("secboot"), running.contains("<smm state='on'/>")], [is_secure; 2], "{os}");
    }
}
