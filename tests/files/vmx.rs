//! ESXi can't run in the lab, so these tests compare hapair's reading of a `.vmx` file with virt-v2v's.
#![allow(clippy::disallowed_methods)]

use hapair::pair::guest::imported::vmx;

/// Each guest's settings, and the disks that it has on SCSI controllers.
const GUESTS: [(&str, &[(&str, &str)]); 3] = [
    (
        "memSize = \"128\"\nethernet0.present = \"TRUE\"\nethernet0.generatedAddress = \"02:68:61:70:ff:07\"\n",
        &[("0:0", "boot.vmdk"), ("0:1", "data-000001.vmdk")],
    ),
    (
        "MEMSIZE = \"8192\"\nnumvcpus = \"4\"\nfirmware = \"efi\"\n# memSize = \"1\"\nethernet0.present = \"FALSE\"\n\
         ethernet0.generatedAddress = \"00:0c:29:00:00:01\"\nethernet3.present = \"true\"\nethernet3.generatedAddress = \"00:0c:29:00:00:04\"\n\
         scsi0:3.present = \"FALSE\"\nscsi0:3.fileName = \"gone.vmdk\"\n",
        &[("1:0", "third.vmdk"), ("0:10", "second one.vmdk"), ("0:2", "first |231.vmdk")],
    ),
    (
        "memSize = \"512\"\nfirmware = \"bios\"\nide1:0.present = \"TRUE\"\nide1:0.deviceType = \"cdrom-image\"\nide1:0.fileName = \"a.iso\"\n",
        &[("0:0", "Büro.vmdk")],
    ),
];

#[test]
#[ignore = "needs virt-v2v"]
fn virt_v2v_reads_the_same_machine() {
    for (settings, disks) in GUESTS {
        let folder = tempfile::tempdir().unwrap();
        let mut text = format!("config.version = \"8\"\ndisplayName = \"old\"\n{settings}");
        for (place, name) in disks {
            text.extend([format!("scsi{place}.present = \"TRUE\"\nscsi{place}.fileName = \"{name}\"\n")]);
            let file = folder.path().join(name.replace("|23", "#"));
            duct::cmd!("qemu-img", "create", "-q", "-f", "vmdk", file, "1M").run().unwrap();
        }
        let path = folder.path().join("old.vmx");
        std::fs::write(&path, &text).unwrap();
        let own = vmx::describe(path.to_str().unwrap(), &text).unwrap();

        // virt-v2v lists the disk files only in its debug output.
        let other = duct::cmd!("virt-v2v", "-v", "-i", "vmx", &path, "-o", "null", "--print-source");
        let said = other.stderr_to_stdout().read().unwrap();
        let all = |label: &str| -> Vec<&str> {
            said.lines().filter_map(|line| Some(line.split_once(label)?.1.trim_matches('\''))).collect()
        };
        assert_eq!(all("'--format' 'vmdk' "), own.disks, "{said}");
        assert_eq!(own.disks.len(), disks.len());
        assert_eq!(all("  memory: "), [format!("{} (bytes)", own.memory_mib.unwrap() << 20)]);
        assert_eq!(all("nr vCPUs: "), [own.vcpus.unwrap_or(1).to_string()]);
        assert_eq!(all("  firmware: ") == ["uefi"], own.uefi);
        assert_eq!(all(" mac: "), own.interfaces.into_iter().filter_map(|(_, mac)| mac).collect::<Vec<_>>());
    }
}
