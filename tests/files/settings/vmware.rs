use hapair::features::import::protocol::Candidate;
use hapair::pair::guest::imported::{ovf, vmx};

use super::{WINDOWS, assert_has, assert_lacks, on_pair};

const USUAL: &str = "config.version = \"8\"\nvirtualHW.version = \"19\"\ndisplayName = \"a\"\nmemSize = \"512\"\n# remark = \"1\"\n\
    scsi0.present = \"TRUE\"\nscsi0.virtualDev = \"pvscsi\"\nscsi0.pciSlotNumber = \"160\"\npciBridge4.functions = \"8\"\n\
    floppy0.present = \"FALSE\"\nfloppy0.fileName = \"a\"\nscsi0:0.present = \"TRUE\"\nscsi0:0.fileName = \"old.vmdk\"\nscsi0:0.redo = \"\"\n\
    scsi0:1.present = \"TRUE\"\nscsi0:1.fileName = \"new.vmdk\"\n";

fn remote(more: &str) -> Candidate {
    let mut guest = Candidate::default();
    vmx::describe_remote(&mut guest, &format!("{USUAL}{more}")).unwrap();
    guest
}

/// The messages of `vm import` and of `vm add --from`.
fn messages(more: &str) -> [String; 2] {
    let guest = remote(more);
    let local = vmx::describe("a.vmx", &format!("{USUAL}{more}")).unwrap();
    [[guest.changes, guest.obstacles].concat().join("\n"), local.changes.join("\n")]
}

#[test]
fn an_unknown_key_or_device_is_named_and_bookkeeping_is_not() {
    for text in messages("") {
        assert_lacks(&text, &["not kept", "floppy"]);
    }
    for (line, named) in [
        ("novel.key2 = \"7\"", "novel.key2"),
        ("novel0.present = \"TRUE\"", "novel0.present"),
        ("scsi0:1.mode = \"independent-nonpersistent\"", "scsi0:1.mode=independent-nonpersistent"),
        ("numvcpus = \"many\"", "numvcpus=many"),
        ("bios.hddOrder = \"sata3:0\"", "bios.hddorder=sata3:0"),
        ("serial0.present = \"TRUE\"", "serial0 is removed"),
        ("guestinfo.userdata = \"hush\"", "setting guestinfo.userdata is"),
        ("ethernet0.present = TRUE\nethernet0.networkName = \"DMZ\"", "port group \"DMZ\""),
        ("ethernet0.present = TRUE\nethernet0.startConnected = FALSE", "unplugged"),
    ] {
        for text in messages(line) {
            assert_has(&text, &[named]);
        }
    }
    let unplugged = remote("ethernet0.present = TRUE\nethernet0.startConnected = FALSE");
    assert_has(&on_pair(&unplugged.definition, None), &["<link state='down'/>"]);
}

#[test]
fn what_ties_it_to_its_host_or_another_guest_is_an_obstacle() {
    for (line, named) in [
        ("pciPassthru1.present = \"TRUE\"", "pcipassthru1 is a device of the old host"),
        ("scsi0:2.present = TRUE\nscsi0:2.deviceType = scsi-passthru\nscsi0:2.fileName = /tape", "scsi0:2 is a device"),
        ("scsi0.sharedBus = \"physical\"", "scsi0 is shared"),
        ("scsi0:1.sharing = \"multi-writer\"", "scsi0:1 is shared"),
    ] {
        assert_has(&remote(line).obstacles.concat(), &[named]);
        assert_has(&messages(line)[1], &[named]);
    }
}

#[test]
fn the_disk_that_the_bios_prefers_boots_first() {
    let order = "bios.hddOrder = \"scsi0:1\"";
    let parts = ["'sda' bus='sata'/><boot order='2'/>", "'sdb' bus='sata'/><boot order='1'/>"];
    assert_has(&on_pair(&remote(order).definition, None), &parts);
    assert_eq!(vmx::describe("a.vmx", &format!("{USUAL}{order}")).unwrap().disks, ["new.vmdk", "old.vmdk"]);
}

#[test]
fn windows_gets_the_hardware_of_hapairs_own_and_keeps_secure_boot() {
    let guest = remote("guestOS = windows11-64\nnumvcpus = 8\nfirmware = efi\nuefi.secureBoot.enabled = TRUE");
    let domain = on_pair(&guest.definition, None);
    assert_has(&domain, &WINDOWS);
    assert_has(&domain, &["secboot", "offset='localtime'"]);
    assert_has(
        &on_pair(&remote("numvcpus = 8\ncpuid.coresPerSocket = 4").definition, None),
        &["sockets='2' cores='4'"],
    );
}

#[test]
fn the_file_is_read_in_the_encoding_that_it_declares() {
    for (encoding, bytes, name) in [
        ("windows-1252", &b"B\xfcro"[..], "Büro"),
        ("Shift_JIS", b"\x95\x5c", "表"),
        ("UTF-8", "Büro".as_bytes(), "Büro"),
    ] {
        let start = format!(".encoding = \"{encoding}\"\r\nsata0:0.present = TRUE\r\nsata0:0.fileName = \"");
        let file = [start.as_bytes(), bytes, b"\"\r\n"].concat();
        let (text, ..) = vmx::encoding(&file).unwrap().decode(&file);
        assert_eq!(vmx::describe("a.vmx", &text).unwrap().disks, [name]);
    }
}

#[test]
fn an_unknown_section_device_or_key_of_an_ovf_descriptor_is_named() {
    let described = |more: &str| {
        let text = format!(
            "<Envelope><References><File id='f' href='a'/></References><VirtualSystem id='a'><Info>A guest</Info><VirtualHardwareSection>
             <Item><ElementName>2 CPUs</ElementName><ResourceType>3</ResourceType><VirtualQuantity>2</VirtualQuantity></Item>
             <Item><ResourceType>6</ResourceType><Address>0</Address></Item><Config key='tools.afterResume' value='true'/>{more}
             </VirtualHardwareSection></VirtualSystem></Envelope>"
        );
        ovf::describe(&text).unwrap()
    };
    assert_lacks(&described("").changes.concat(), &["not kept", "removed"]);
    assert!(described("<Config key='bootOptions.efiSecureBootEnabled' value='true'/>").secure_boot);
    for (more, named) in [
        ("<ExtraConfig key='novel' value='7'/>", "novel=7"),
        ("<NovelSection/>", "NovelSection"),
        ("<BootOrderSection instanceId='9' type='disk'/>", "BootOrderSection.type=disk"),
        ("<ProductSection><Property key='root' value='hush'/></ProductSection>", "setting property.root is"),
        ("<Item><ResourceType>35</ResourceType><ElementName>Sound</ElementName></Item>", "\"Sound\" is removed"),
        ("<Item><ResourceType>4</ResourceType><Reservation>512</Reservation></Item>", "memory1.Reservation=512"),
        ("<Item><ResourceType>10</ResourceType><Connection>DMZ</Connection></Item>", "card1.Connection=DMZ"),
        (
            "<Item><ResourceType>10</ResourceType><AutomaticAllocation>false</AutomaticAllocation></Item>",
            "1 was unplugged",
        ),
        ("<Machine><Hardware><Chipset type='ICH9'/></Hardware></Machine>", "Chipset.type=ICH9"),
    ] {
        assert_has(&described(more).changes.concat(), &[named]);
    }
}
