use super::*;
use crate::diagnosis::preflight::samples::Sample;

const FROM_TOOLS: &str = "name = 'vm01'\nkernel = '/boot/vmlinuz-6.1.0-25-amd64'\nmemory = '65536'\n\
    disk = [ 'file:/drbd0/vm01/disk.img,xvda2,w' ]\nvif = [ 'bridge=br7' ]\n";

fn own(language: Language, name: &str, text: &str) -> CustomVm {
    CustomVm { name: name.to_owned(), defined: false, guest: Guest::read(language, text).expect("a configuration") }
}

/// A pair with a mounted shared file system, and vm01 as defined by `text`. `host` gives, for each node, the state of
/// what the VM needs.
fn sample(language: Language, text: &str, host: [&[(&str, &str)]; 2]) -> Sample {
    let mut sample = Sample::default();
    sample.answers.vms.truncate(1);
    sample.answers.vms[0].source = VmSource::Config { path: "/srv/vm01".to_owned() };
    for facts in &mut sample.facts {
        facts.presence.ocfs2_mounts = vec!["/drbd0".to_owned()];
        facts.machine_memory_mib = 1 << 20;
    }
    if language == Language::Libvirt {
        sample.answers.hypervisor.kind = HypervisorKind::Kvm;
    }
    sample.guests.own = vec![own(language, "vm01", text)];
    sample.guests.host = host.map(|host| host.iter().map(|(key, is)| ((*key).to_owned(), (*is).to_owned())).collect());
    sample
}

fn sentences(sample: &Sample) -> Vec<String> {
    sample.find().iter().map(|finding| format!("{} {}: {}", finding.name, finding.error, finding.sentence())).collect()
}

#[test]
fn files_and_bridges_that_only_one_node_has_are_refused() {
    let kernel = "file:/boot/vmlinuz-6.1.0-25-amd64";
    let mut sample = sample(Language::Xl, FROM_TOOLS, [&[(kernel, "8000000")], &[(kernel, "no")]]);
    sample.facts[1].machine_memory_mib = 32768;
    let mut br7 = sample.facts[0].links[2].clone();
    br7.name = "br7".to_owned();
    sample.facts[0].links.push(br7);
    assert_eq!(
        sentences(&sample),
        [
            "memory true: node2: it has 32768 MiB; all VMs together need 65536 MiB, and the node itself 1024 MiB",
            "vm-config true: node2: there is no /boot/vmlinuz-6.1.0-25-amd64, the kernel of vm01",
            "bridge true: node2: there is no bridge br7, which vm01 needs",
        ]
    );
    // A VM that is already defined only causes warnings, and does not stop an install.
    sample.guests.own[0].defined = true;
    assert!(sample.find().len() == 3 && !sample.find().iter().any(|finding| finding.error), "{:?}", sample.find());
    // Both nodes have a file with the kernel's name, but the files differ.
    sample.guests.host[1].insert(kernel.to_owned(), "8000001".to_owned());
    assert!(sentences(&sample)[1].contains("is not the same file on both nodes"), "{:?}", sentences(&sample));
}

#[test]
fn files_that_both_nodes_have_or_share_are_no_finding() {
    let both: &[(&str, &str)] =
        &[("file:/srv/debian.iso", "700000000"), ("file:/drbd0/a.img", "1"), ("network:lan", "yes")];
    let text = "name = 'vm01'\ndisk = [ '/drbd0/a.img,raw,xvda,rw', '/srv/debian.iso,raw,hdc,cdrom', ',raw,hdd,cdrom' ]\n\
                vif = [ 'bridge=br0' ]\nvnclisten = '127.0.0.1'\n";
    assert_eq!(sentences(&sample(Language::Xl, text, [both, both])), Vec::<String>::new());
    let text = "<domain type='kvm'>\n<name>vm01</name>\n<cpu mode='host-model'/><devices><emulator>/usr/bin/qemu-system-x86_64</emulator>\
                <interface type='network'><source network='lan'/></interface></devices></domain>";
    // The install provides the emulator.
    let host: &[(&str, &str)] = &[("file:/usr/bin/qemu-system-x86_64", "no"), ("network:lan", "yes")];
    assert_eq!(sentences(&sample(Language::Libvirt, text, [host, host])), Vec::<String>::new());
}

#[test]
fn whatever_ties_a_vm_to_its_node_is_refused() {
    for (device, host, what) in [
        ("<hostdev type='pci'/>", "", "vm01 has a PCI device of the host"),
        (
            "<interface type='network'><source network='lan'/></interface>",
            "network:lan",
            "there is no libvirt network lan",
        ),
        ("<interface type='direct'><source dev='eth7'/></interface>", "", "there is no interface eth7"),
        (
            "<serial type='file'><source path='/var/log/vm/a'/></serial>",
            "folder:/var/log/vm",
            "there is no folder for /var/log/vm/a",
        ),
        ("<graphics type='vnc' listen='192.0.2.1' passwd='hush'/>", "", "vm01 listens on 192.0.2.1"),
        (
            "<disk type='file'><source file='/drbd0/gone.img'/></disk>",
            "file:/drbd0/gone.img",
            "there is no disk /drbd0/gone.img",
        ),
    ] {
        let text = format!(
            "<domain type='kvm'>\n<name>vm01</name>\n<cpu mode='host-model'/><devices>{device}</devices></domain>"
        );
        let sample = sample(Language::Libvirt, &text, [&[(host, "no")], &[(host, "no")]]);
        let findings = sample.find();
        assert!(!findings.is_empty() && findings.iter().all(|finding| finding.error), "{device}: {findings:?}");
        assert!(findings[0].what.starts_with(what), "{device}: {findings:?}");
    }
}

#[test]
fn no_two_vms_share_an_address_a_uuid_or_a_disk() {
    let text = "name = 'vm01'\nuuid = 'C0FFEE00-0000-4000-8000-000000000001'\ndisk = [ '/drbd0/a.img,raw,xvda,rw' ]\nvif = [ 'mac=00:16:3e:00:00:01,bridge=br0' ]\n";
    let mut sample = sample(Language::Xl, text, [&[], &[]]);
    let mut other = sample.answers.vms[0].clone();
    other.name = "vm02".to_owned();
    sample.answers.vms.push(other);
    sample.guests.own.push(own(Language::Xl, "vm02", &text.replace("vm01", "vm02")));
    assert_eq!(sample.names(), ["vm-twice"; 3]);
    // A VM that hapair creates, with the MAC address of a node's network interface.
    sample = Sample::default();
    if let VmSource::Made { interfaces, .. } = &mut sample.answers.vms[0].source {
        interfaces[0].mac = Some("52:54:00:00:01:02".to_owned());
    }
    assert_eq!(sentences(&sample), ["vm-twice true: vm01 has the same MAC address as node2: 52:54:00:00:01:02"]);
}

#[test]
fn a_vm_of_an_earlier_version_gets_advice_to_migrate_over_the_clusters_link() {
    let vm = |id: &str, more: &str| {
        format!(
            r#"<primitive id="{id}" type="VirtualDomain"><instance_attributes id="{id}-p"><nvpair name="config" value="x"/>{more}</instance_attributes></primitive>"#
        )
    };
    let cib = format!(
        "<resources>{}{}{}</resources>",
        vm("vm01", ""),
        vm("vm02", "<nvpair name=\"migrateuri\" value=\"tcp://%n\"/>"),
        vm("theirs", "")
    );
    let mut sample = Sample::default();
    sample.guests.no_way = vms_lacking_migration_address(&cib, &sample.answers);
    assert_eq!(sample.guests.no_way, ["vm01"]);
    let findings = sample.find();
    assert!(findings.len() == 1 && !findings[0].error && findings[0].next.contains("restarts vm01"), "{findings:?}");
}

#[test]
fn images_that_do_not_fit_on_the_mirror_are_refused_before_the_copy() {
    let mut sample = Sample::default();
    sample.guests.images.data = 2 << 30;
    assert!(sample.names().is_empty());
    sample.guests.images.data = 3 << 30;
    assert_eq!(
        sentences(&sample),
        ["image-space true: the disk images of the VMs contain 3 GiB, but the mirrored device has only 2 GiB"]
    );
    // On a running pair, the images are compared with the free space.
    sample.guests.images = Images { data: 2 << 30, free: Some(1 << 30) };
    assert_eq!(
        sentences(&sample),
        [
            "image-space true: the disk images of the VMs contain 2 GiB, but the shared file system has only room for 1 GiB"
        ]
    );
}

#[test]
fn a_processor_that_one_node_lacks_is_reported() {
    let domain = |cpu: &str| format!("<domain type='kvm'>\n<name>vm01</name>\n{cpu}\n</domain>");
    let named = "<cpu><model>Haswell</model></cpu>";
    let key = format!("processor:{named}");
    let lacks = sample(Language::Libvirt, &domain(named), [&[(&key, "yes")], &[(&key, "no")]]);
    let told = sentences(&lacks);
    assert!(told.len() == 1 && told[0].starts_with("vm-config true: node2: its processor lacks"), "{told:?}");
    let mut own = sample(Language::Libvirt, &domain("<cpu mode='host-passthrough'/>"), [&[], &[]]);
    assert!(own.names().is_empty(), "{:?}", sentences(&own));
    own.facts[1].cpu.model = "another".to_owned();
    assert!(sentences(&own).iter().any(|told| told.starts_with("vm-config false: vm01 gets")), "{:?}", sentences(&own));
}

/// Runs the real script on this machine.
#[test]
fn the_script_reports_what_a_node_has() {
    use crate::node::{Transport as _, local::Local};
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("a kernel");
    std::fs::write(&file, "12345").expect("written");
    // Only the data in a sparse image is copied.
    let sparse = folder.path().join("disk.img");
    std::fs::File::create(&sparse).and_then(|file| file.set_len(1 << 30)).expect("made");
    let wanted = [
        format!("data:{}", sparse.display()),
        format!("file:{}", file.display()),
        format!("folder:{}", folder.path().display()),
        "file:/nonexistent/x".to_owned(),
        "free:/nonexistent".to_owned(),
    ];
    let output = Local::new().exec(&Cmd::read_sh(QUERY_HOST, wanted.clone())).expect("an output");
    let host = host(&output.text());
    assert_eq!(wanted.each_ref().map(|key| host[key].as_str()), ["0", "5", "yes", "no", ""]);
}
