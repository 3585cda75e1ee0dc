//! Checks that an import either preserves or reports every setting of a guest.
#![allow(clippy::unwrap_used)]

mod libvirt;
mod proxmox;
mod vmware;

use hapair::answers::load::Secrets;
use hapair::command::render;
use hapair::node::At;
use hapair::pair::guest::Language;
use hapair::pair::guest::imported::{self, GuestResources};
use hapair::plan::secrets::Secrets as Keys;
use hapair::plan::variables::VariableSource;
use hapair::run::setup::{GlobalOptions, Setup};

/// The domain that the pair would run, without the white space between its elements.
fn on_pair(definition: &str, common_cpu: Option<&[&'static str]>) -> String {
    let guest = imported::describe(Language::Libvirt, definition).unwrap();
    let place = GuestResources {
        name: "guest",
        memory_mib: guest.memory_mib.unwrap(),
        vcpus: guest.vcpus.unwrap(),
        disks: &vec!["/dev/drbd1"; guest.disks.len()],
        interfaces: &vec![("br0", "52:54:00:00:00:01"); guest.interfaces.len()],
        block: true,
        machine_version: "7.2",
        common_cpu,
        uefi: guest.uefi.then_some(("/CODE.fd", "/VARS.fd", "/dev/drbd16001")),
        ..GuestResources::default()
    };
    imported::adapt(Language::Libvirt, definition, &place)
        .unwrap()
        .lines()
        .map(str::trim)
        .collect::<String>()
        .replace('"', "'")
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part} is missing in:\n{text}");
    }
}

#[track_caller]
fn assert_lacks(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(!text.contains(part), "{part} is in:\n{text}");
    }
}

/// The elements of hapair's own Windows domain with eight processors.
const WINDOWS: [&str; 5] = [
    "<topology sockets='1' cores='8' threads='1'/>",
    "<genid",
    "<stimer state='on'/>",
    "<timer name='hpet' present='no'/>",
    "<timer name='hypervclock' present='yes'/>",
];

#[test]
fn an_xl_file_stays_whole_and_what_is_replaced_is_named() {
    let text =
        "vcpus = 2\nmaxvcpus = 8\nnovel = 1\ndisk = [ '/dev/a,raw,xvda,w,colo,novel=1', 'phy:/dev/b,ioemu:hdb,r' ]\n";
    let changes = imported::describe(Language::Xl, text).unwrap().changes.join("\n");
    assert_has(&changes, &["maxvcpus", "/dev/a loses its own options (colo, novel=1)"]);
    assert_lacks(&changes, &["/dev/b"]);
    assert_eq!(imported::prepare(Language::Xl, text).unwrap().0, text);
    let switched = format!("{text}vif = [ 'bridge=ovs0.20,script=vif-openvswitch' ]");
    assert_has(&imported::prepare(Language::Xl, &switched).unwrap_err(), &["Open vSwitch"]);
}

#[test]
fn secure_boot_begins_with_microsofts_keys_and_on_debian_13_with_those_of_2023() {
    let folder = tempfile::tempdir().unwrap();
    let secure = libvirt::domain("", "")
        .replace("<os>", "<os firmware='efi'><firmware><feature enabled='yes' name='secure-boot'/></firmware>");
    std::fs::write(folder.path().join("old.xml"), secure).unwrap();
    for (platform, template, packages) in [
        ("debian-12", "/usr/share/OVMF/OVMF_VARS_4M.ms.fd", ""),
        ("debian-13", "/usr/local/share/hapair/OVMF_VARS_4M.ms.fd", "python3-virt-firmware"),
    ] {
        let answers = format!(
            "cluster: office\nplatform: {platform}\nnodes:\n\
             - {{ name: a, ssh: root@192.0.2.1, address: 192.0.2.1 }}\n- {{ name: b, ssh: root@192.0.2.2, address: 192.0.2.2 }}\n\
             storage: {{ layout: ocfs2, device: /dev/sdb }}\nhypervisor: {{ kind: kvm }}\nfencing:\n  method: ipmi\n\
             \x20 a: {{ address: 192.0.2.3, user: u, password: p }}\n  b: {{ address: 192.0.2.4, user: u, password: p }}\nvms:\n\
             - {{ name: new, os: windows, firmware: uefi, image: blank }}\n- {{ name: old, definition: old.xml, firmware: uefi, image: blank }}\n\
             - {{ name: plain, firmware: uefi, image: blank }}\n"
        );
        let path = folder.path().join("answers.yaml");
        std::fs::write(&path, answers).unwrap();
        let setup = Setup::load(&path, GlobalOptions::default(), Secrets::Leave).unwrap();
        let out = tempfile::tempdir().unwrap();
        render::run(&setup, out.path()).unwrap();
        let files = crate::render::files(out.path());
        let domain = |name: &str| {
            let (_, bytes) = files.iter().find(|(path, _)| path.ends_with(format!("{name}.xml"))).unwrap();
            String::from_utf8_lossy(bytes).into_owned()
        };
        assert_has(&domain("new"), &[template]);
        assert_has(&domain("old"), &[template, "secboot"]);
        assert_lacks(&domain("plain"), &[".ms.fd"]);
        let (platform, found) = setup.offline().unwrap();
        let source = VariableSource {
            answers: &setup.answers,
            platform: &platform,
            secrets: &Keys::placeholders(),
            found: &found,
        };
        let vms = &source.at(At::First)["vms"];
        assert_eq!([0, 1, 2].map(|vm| vms[vm]["packages"].as_str().unwrap()), [packages, packages, ""]);
    }
}
