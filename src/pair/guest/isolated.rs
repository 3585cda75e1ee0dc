//! The configuration of a throw-away copy of a guest: it has other disks, no network, and nothing else of its host.

use anyhow::{Context as _, Result};

use super::Language;
use super::tree::Tree;

/// The devices that lead nowhere. Whatever is not named here is left out.
const HARMLESS: [&str; 9] = ["controller", "disk", "input", "memballoon", "panic", "rng", "tpm", "video", "watchdog"];

/// What the copy has instead.
#[derive(Debug)]
pub struct Isolation<'a> {
    /// Its name.
    pub name: &'a str,
    /// Its UUID.
    pub uuid: &'a str,
    /// The path of each disk in the configuration, and that of its copy.
    pub disks: Vec<(&'a str, &'a str)>,
    /// The file with its UEFI variables.
    pub uefi_variables: Option<&'a str>,
}

impl Isolation<'_> {
    /// Changes the configuration of the guest into that of the copy, which ends when it reboots or crashes.
    ///
    /// # Errors
    /// When it is not a libvirt domain.
    pub fn apply(&self, language: Language, config: &str) -> Result<String> {
        match language {
            Language::Libvirt => self.domain(config),
            Language::Xl => Ok(self.xl(config)),
        }
    }

    /// In xl's format the last value of a key counts.
    fn xl(&self, config: &str) -> String {
        let disk = |((_, path), letter): (&(&str, &str), char)| {
            format!("\"format=raw,vdev=xvd{letter},access=rw,target={path}\"")
        };
        let disks: Vec<String> = self.disks.iter().zip('a'..).map(disk).collect();
        let none: String =
            ["vif", "pci", "usbdev", "p9", "channel", "vtpm"].map(|key| format!("{key} = []\n")).concat();
        format!(
            "{config}\nname = \"{}\"\nuuid = \"{}\"\ndisk = [ {} ]\n{none}vncunused = 1\non_reboot = \"destroy\"\non_crash = \"destroy\"\n",
            self.name,
            self.uuid,
            disks.join(", ")
        )
    }

    fn domain(&self, config: &str) -> Result<String> {
        let mut tree = Tree::default();
        let domain = tree.element(config)?;
        for (name, text) in
            [("name", self.name), ("uuid", self.uuid), ("on_reboot", "destroy"), ("on_crash", "destroy")]
        {
            let element = tree.leaf(name, &[], text)?;
            tree.put(domain, element)?;
        }
        // QEMU's own options could add any device.
        tree.prune(domain, &["commandline", "sysinfo"])?;
        let os = tree.child(domain, "os").context("the definition has no <os>")?;
        tree.prune(os, &["nvram", "smbios"])?;
        if let Some(path) = self.uefi_variables {
            let nvram = tree.leaf("nvram", &[], path)?;
            tree.append(os, nvram)?;
        }
        let devices = tree.child(domain, "devices").context("the definition has no <devices>")?;
        tree.retain(devices, &HARMLESS)?;
        for disk in tree.children(devices, &["disk"]) {
            let source = tree.child(disk, "source");
            let path = source.and_then(|source| tree.get(source, "dev").or(tree.get(source, "file")));
            if let Some((_, copy)) = self.disks.iter().find(|(own, _)| Some(*own) == path) {
                let (kind, key) = if copy.starts_with("/dev/") { ("block", "dev") } else { ("file", "file") };
                tree.set(disk, "type", kind);
                let source = tree.leaf("source", &[(key, copy)], "")?;
                tree.put(disk, source)?;
            } else if let Some(source) =
                source.filter(|_| tree.child(disk, "readonly").is_some() && tree.get(disk, "device") == Some("disk"))
            {
                // cloud-init's seed, if this pair has it.
                tree.set(source, "startupPolicy", "optional");
            } else {
                tree.remove([disk])?;
            }
        }
        for tpm in tree.children(devices, &["tpm"]) {
            let backend = tree.child(tpm, "backend");
            match (backend.and_then(|it| tree.get(it, "type")), backend.and_then(|it| tree.child(it, "source"))) {
                (Some("external"), Some(socket)) => {
                    tree.set(socket, "path", &format!("/run/hapair-tpm/{}/socket", self.name));
                }
                (Some("emulator"), None) => {}
                _ => tree.remove([tpm])?,
            }
        }
        let console =
            format!("<serial type='file'><source path='/var/log/libvirt/qemu/{}-console.log'/></serial>", self.name);
        for xml in [&console, "<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>"] {
            let element = tree.element(xml)?;
            tree.append(devices, element)?;
        }
        Ok(tree.text(domain)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copy_reaches_nothing_of_the_guest() {
        let domain = r#"<domain type="kvm" xmlns:qemu="http://libvirt.org/schemas/domain/qemu/1.0"><name>web</name>
            <os><type>hvm</type><nvram type="block"><source dev="/dev/drbd16001"/></nvram></os>
            <devices>
              <disk type="block" device="disk"><source dev="/dev/drbd1"/><target dev="vda"/></disk>
              <disk type="block" device="disk"><source dev="/dev/drbd1001"/><target dev="vdb"/></disk>
              <disk type="file" device="cdrom"><source file="/installer.iso"/><readonly/></disk>
              <interface type="bridge"><source bridge="br0"/></interface>
              <filesystem><source dir="/srv/share"/></filesystem>
              <tpm><backend type="external"><source path="/run/hapair-tpm/web/socket"/></backend></tpm>
            </devices>
            <qemu:commandline><qemu:arg value="-netdev"/></qemu:commandline></domain>"#;
        let isolation = Isolation {
            name: "copy",
            uuid: "u",
            disks: vec![("/dev/drbd1", "/copy.0")],
            uefi_variables: Some("/copy.16"),
        };
        let copy = isolation.apply(Language::Libvirt, domain).expect("a domain");
        for gone in ["drbd", "br0", "web", "installer", "share", "netdev"] {
            assert!(!copy.contains(gone), "{gone}: {copy}");
        }
        for there in [r#"<source file="/copy.0"/>"#, "<nvram>/copy.16</nvram>", "/run/hapair-tpm/copy/socket"] {
            assert!(copy.contains(there), "{there}: {copy}");
        }
    }
}
