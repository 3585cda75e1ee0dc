use hapair::features::import::protocol::Candidate;
use hapair::pair::guest::Language;
use hapair::pair::guest::imported::{self, proxmox};

use super::{WINDOWS, assert_has, assert_lacks, on_pair};

fn described(config: &str) -> Candidate {
    let mut guest = Candidate::default();
    proxmox::describe(&mut guest, config);
    guest
}

/// The domain on the pair, and the changes that the import reports, for a guest with these settings plus a system disk.
fn imported(config: &str) -> (String, String) {
    let guest = described(&format!("virtio0: lvm:system\n{config}"));
    assert_eq!(guest.obstacles, [""; 0]);
    (on_pair(&guest.definition, None), guest.changes.join("\n"))
}

#[test]
fn every_disk_and_card_is_kept_or_named() {
    let guest = described(
        "bios: ovmf\nboot: order=ide2;scsi10;net0\ncores: 2\nsockets: 2\nmemory: current=2048\nefidisk0: lvm:vm-7-disk-0,efitype=4m\n\
         ide2: local:iso/a.iso,media=cdrom\nscsi10: local:7/b.qcow2,size=1G\nscsi2: file=lvm:a\nscsihw: virtio-scsi-single\n\
         net0: virtio=BC:24:11:00:00:01,bridge=vmbr0\nnet2: model=e1000,macaddr=BC:24:11:00:00:02\nunused0: lvm:c\n[old]\nsata0: lvm:d",
    );
    let disks: Vec<String> =
        guest.disks.iter().map(|it| format!("{} {} {}", it.device, it.volume, it.format)).collect();
    assert_eq!(disks, ["scsi2 lvm:a raw", "scsi10 local:7/b.qcow2 qcow2"]);
    assert_eq!(guest.changes, ["its CD local:iso/a.iso is left behind", "its unused0 is left behind: lvm:c"]);
    assert_eq!(guest.uefi_variables.as_deref(), Some("lvm:vm-7-disk-0"));
    let read = imported::describe(Language::Libvirt, &guest.definition).unwrap();
    assert_eq!((read.memory_mib, read.vcpus, read.uefi), (Some(2048), Some(4), true));
    assert_eq!(read.interfaces[1], (None, Some("bc:24:11:00:00:02".to_owned())));
    let parts = [
        "drive-scsi10</serial><boot order='2'/>",
        "'virtio'/><boot order='3'/>",
        "'e1000'/><address type='pci' bus='0' slot='20'",
        "sockets='2' cores='2'",
    ];
    assert_has(&on_pair(&guest.definition, None), &parts);
}

#[test]
fn what_belongs_to_the_host_or_to_another_architecture_is_an_obstacle() {
    for line in ["ha: 1", "lock: backup", "hostpci0: 01:00", "sata1: /dev/sdb", "arch: aarch64"] {
        assert_eq!(described(line).obstacles.len(), 1, "{line}");
    }
}

#[test]
fn text_stays_text() {
    let (domain, _) =
        imported("smbios1: uuid=</uuid><x/>,serial=<x/>&\nnet0: virtio='/><x/>,bridge='/><x/>\nmachine: '><x/>");
    assert_lacks(&domain, &["<x/>"]);
}

#[test]
fn an_unknown_key_option_or_value_is_named_and_bookkeeping_is_not() {
    let usual = "name: a\nmeta: creation-qemu=8.1.2,ctime=1\ndigest: 1\nnuma: 0\nonboot: 1\nagent: 1\nostype: l26\nboot: cdn\n\
        scsi0: lvm:a,size=1G,iothread=1,discard=on\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=0\nserial0: socket\n";
    assert_eq!(imported(usual).1, "");
    for (line, named) in [
        ("novel: 7", "novel=7"),
        ("cores: many", "cores=many"),
        ("scsi1: lvm:b,serial=A%20B", "serial=A%20B"),
        ("numa: 1", "numa=1"),
        ("scsihw: lsi53c810", "scsihw=lsi53c810"),
        ("a line without a key", "a line without a key"),
        ("boot: ncd", "its boot setting legacy=ncd"),
        ("cipassword: hush", "setting cipassword is"),
        ("cpu: host,flags=+aes", "flags=+aes"),
        ("sata0: lvm:b,wwn=0x5000000000000001,mbps_rd=5", "its sata0 settings mbps_rd=5, wwn=0x5000000000000001"),
        ("tpmstate0: lvm:t,version=v1.2", "version=v1.2"),
    ] {
        assert_has(&imported(&format!("{usual}{line}")).1, &[named]);
    }
    for key in [
        "memory: 512",
        "cpu: host",
        "agent: 1",
        "smbios1: sku=a",
        "machine: q35",
        "boot: order=virtio0",
        "ide0: lvm:b",
        "net1: virtio=BC:24:11:00:00:02",
        "tpmstate0: lvm:t",
        "bios: ovmf\nefidisk0: lvm:e",
    ] {
        assert_has(&imported(&format!("{key},novel=7")).1, &["novel=7"]);
    }
}

#[test]
fn windows_gets_the_hardware_of_hapairs_own_and_keeps_its_clock() {
    for processors in ["cores: 8", "sockets: 4\ncores: 2"] {
        let (domain, _) = imported(&format!("ostype: win11\n{processors}"));
        assert_has(&domain, &WINDOWS);
        assert_has(&domain, &["offset='localtime'"]);
    }
    assert_has(&imported("ostype: win10\nsockets: 2\nvmgenid: 1").1, &["one socket", "new generation id"]);
    assert_has(&imported("ostype: win10\nlocaltime: 0").0, &["offset='utc'"]);
    let (linux, _) = imported("ostype: l26\nlocaltime: 1\nvmgenid: 1");
    assert_has(&linux, &["offset='localtime'", "<genid"]);
    assert_lacks(&linux, &["hyperv"]);
}

#[test]
fn on_unequal_nodes_it_gets_the_processor_that_both_have() {
    let domain = on_pair(&described("virtio0: lvm:a\nostype: win11\ncores: 8").definition, Some(&["aes"]));
    assert_has(&domain, &["kvm64", "name='aes'", WINDOWS[0]]);
    assert_lacks(&domain, &["host-model"]);
}

#[test]
fn secure_boot_stays_on() {
    let store = "bios: ovmf\nefidisk0: lvm:e,efitype=4m,pre-enrolled-keys";
    assert_has(&imported(&format!("machine: q35\n{store}=1")).0, &["/CODE.secboot.fd", "<smm state='on'/>"]);
    assert_lacks(&imported(&format!("machine: q35\n{store}=0")).0, &["secboot"]);
    assert_has(&imported(&format!("{store}=1")).1, &["Secure Boot"]);
}

#[test]
fn an_unplugged_card_stays_unplugged_and_vlans_are_named() {
    let (domain, said) = imported(
        "net0: virtio=BC:24:11:00:00:01,bridge=vmbr0,link_down=1\nnet1: pcnet=BC:24:11:00:00:02,bridge=vmbr0,tag=5,mtu=9000,trunks=7;8",
    );
    assert_has(&domain, &["'virtio'/><link state='down'/>", "'pcnet'/><address"]);
    assert_has(&said, &["net0 stays unplugged", "VLAN 5 of vmbr0", "mtu=9000, trunks=7;8"]);
}

#[test]
fn disks_and_the_machine_keep_their_serial_numbers() {
    let (domain, said) = imported(
        "scsi0: lvm:a\nscsi1: lvm:b,serial=LOG-1,wwn=0x5000000000000002,ro=1,ssd=1\nsata1: lvm:c\nide1: lvm:d\nsmbios1: serial=QSZC,base64=1",
    );
    let parts = [
        "<serial>drive-scsi0</serial>",
        "rotation_rate='1'/><serial>LOG-1</serial><wwn>0x5000000000000002</wwn><readonly/>",
        "bus='sata'/><serial>QM00007</serial>",
        "dev='hdb' bus='ide'/><serial>QM00002</serial>",
        "<entry name='serial'>A&amp;B</entry>",
        "<smbios mode='sysinfo'/>",
    ];
    assert_has(&domain, &parts);
    assert_eq!(said, "");
}

#[test]
fn each_scsi_disk_has_an_address_on_a_controller_of_the_guests_model() {
    let disks: String = (0..10).map(|number| format!("scsi{number}: lvm:{number}\n")).collect();
    for (model, last, controllers) in [
        ("virtio-scsi-single", "controller='0' bus='0' target='0' unit='9'", 1),
        ("pvscsi", "controller='0' bus='0' target='9' unit='0'", 1),
        ("lsi", "controller='1' bus='0' target='0' unit='2'", 2),
    ] {
        let (domain, _) = imported(&format!("{disks}scsihw: {model}"));
        assert_has(&domain, &[last]);
        assert_eq!(domain.matches("<controller type='scsi'").count(), controllers, "{model}");
    }
}

#[test]
fn a_pinned_machine_type_is_kept_or_named() {
    for (config, machine, is_named) in [
        ("machine: pc-i440fx-5.1", "pc-i440fx-5.1", false),
        ("machine: type=pc-q35-6.2+pve0", "pc-q35-6.2", false),
        ("machine: q35\nostype: win10", "pc-q35-5.1", false),
        ("machine: q35", "pc-q35-7.2", false),
        ("machine: pc-q35-9.0", "pc-q35-7.2", true),
        ("ostype: win11\nmeta: creation-qemu=9.2.0", "pc-i440fx-7.2", true),
    ] {
        let (domain, said) = imported(config);
        assert_has(&domain, &[&format!("machine='{machine}'")]);
        assert_eq!(said.contains("machine type"), is_named, "{config}");
    }
}
