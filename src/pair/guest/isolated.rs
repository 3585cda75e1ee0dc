//! The configuration of a throw-away copy of a guest, with its own disks, no network, and no other access to the host.
//!
//! The guest's own configuration comes from a backup and is untrusted. The copy's configuration is therefore written
//! from scratch, using only the few values that booting depends on.

use anyhow::{Context as _, Result};
use roxmltree::{Document, Node};

use super::domain::{attribute, child, content, devices, has_uefi, memory};
use super::xl::Assignments;
use super::{Language, PYGRUB, is_under};
use crate::pair::lvm;

/// The name of a VM's copy. Can't collide with a VM name, because VM names start with a letter.
pub fn name(vm: &str) -> String {
    format!("_verify-{vm}")
}

/// The path of a disk of a mirrored VM's copy, in this pool.
pub fn disk(vm: &str, number: u32, pool: &str) -> String {
    lvm::path(pool, &format!("verify.{vm}.{number}"))
}

/// The path of the UEFI or TPM state of a VM's copy.
pub fn state(vm: &str, number: u32) -> String {
    format!("/var/lib/hapair-media/{}.{number}", name(vm))
}

/// The file that receives the output of a copy's serial console.
pub fn console(copy: &str) -> String {
    format!("/var/log/libvirt/qemu/{copy}-console.log")
}

/// The socket on which swtpm listens for a copy.
pub fn tpm_socket(copy: &str) -> String {
    format!("/run/hapair-tpm/{copy}/socket")
}

/// The name of the AppArmor profile that libvirt assigns to a copy. The profile's TPM rule refers to a folder with this
/// name.
pub fn profile(definition: &str) -> Option<String> {
    let document = Document::parse(definition).ok()?;
    Some(format!("libvirt-{}", word(child(document.root_element(), "uuid").and_then(content))?))
}

/// The values that the copy uses in place of the original guest's.
#[derive(Debug)]
pub struct Isolation<'a> {
    pub name: &'a str,
    pub uuid: &'a str,
    /// For each disk: the path in the original configuration, and the path of the disk's copy.
    pub disks: Vec<(&'a str, &'a str)>,
    /// The file with the copy's UEFI variables.
    pub uefi_variables: Option<&'a str>,
    /// The only host files that the copy may read: the files that this pair gives the original VM.
    pub own_files: &'a [String],
    /// Whether the pair emulates its guests.
    pub is_emulated: bool,
}

/// Accepts only a plain identifier, which can't contain a path or markup.
fn word(text: Option<&str>) -> Option<&str> {
    text.filter(|text| !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c)))
}

/// Accepts only text that needs no escaping in XML or in an xl file.
fn plain(text: Option<&str>) -> Option<&str> {
    text.filter(|text| !text.contains(|c: char| c.is_control() || "\"'\\<>&".contains(c)))
}

fn number(text: Option<&str>) -> Option<u32> {
    text?.parse().ok()
}

/// Renders `value` with `text`; empty if there is no value.
fn with<T>(value: Option<T>, text: impl FnOnce(T) -> String) -> String {
    value.map(text).unwrap_or_default()
}

impl Isolation<'_> {
    /// The configuration of the copy. The copy is destroyed when it reboots or crashes.
    pub fn apply(&self, language: Language, config: &str) -> Result<String> {
        match language {
            Language::Libvirt => self.domain(Document::parse(config)?.root_element()),
            Language::Xl => self.xl(&Assignments::read(config)),
        }
    }

    fn own<'p>(&self, path: Option<&'p str>) -> Option<&'p str> {
        plain(path).filter(|path| self.own_files.iter().any(|own| own == path))
    }

    fn xl(&self, given: &Assignments) -> Result<String> {
        let Self { name, uuid, .. } = self;
        let memory = number(given.first("memory").or_else(|| given.first("maxmem")))
            .context("the configuration has no memory")?;
        let one_of = |key: &str, words: &[&str]| given.first(key).filter(|value| words.contains(value));
        let texts = [
            ("type", one_of("type", &["pv", "pvh", "hvm"]).or_else(|| one_of("builder", &["hvm"]))),
            ("firmware", one_of("firmware", &["bios", "uefi", "seabios", "ovmf", "pvgrub32", "pvgrub64"])),
            ("bios", one_of("bios", &["seabios", "ovmf"])),
            ("tsc_mode", one_of("tsc_mode", &["native"])),
            ("bootloader", given.first("bootloader").filter(|path| path.ends_with("pygrub")).map(|_| PYGRUB)),
            ("kernel", self.own(given.first("kernel"))),
            ("ramdisk", self.own(given.first("ramdisk"))),
            ("root", plain(given.first("root"))),
            ("extra", plain(given.first("extra"))),
            ("cmdline", plain(given.first("cmdline"))),
        ];
        let texts: String =
            texts.into_iter().map(|(key, value)| with(value, |value| format!("{key} = \"{value}\"\n"))).collect();
        let numbers = ["vcpus", "viridian", "localtime"]
            .map(|key| with(number(given.first(key)), |value| format!("{key} = {value}\n")))
            .concat();
        let disk = |((_, path), letter): (&(&str, &str), char)| {
            format!("\"format=raw,vdev=xvd{letter},access=rw,target={path}\"")
        };
        let disks = self.disks.iter().zip('a'..).map(disk).collect::<Vec<_>>().join(", ");
        Ok(format!(
            "name = \"{name}\"\nuuid = \"{uuid}\"\nmemory = {memory}\n{numbers}{texts}disk = [ {disks} ]\nvnc = 0\n\
             on_reboot = \"destroy\"\non_crash = \"destroy\"\n"
        ))
    }

    fn domain(&self, domain: Node<'_, '_>) -> Result<String> {
        let Self { name, uuid, .. } = self;
        let kind = if self.is_emulated { "qemu" } else { "kvm" };
        let memory = memory(domain).context("the definition has no <memory>")?;
        let vcpus = number(child(domain, "vcpu").and_then(content)).unwrap_or(1);
        let os = self.os(child(domain, "os").context("the definition has no <os>")?);
        let smm = with(child(domain, "features").and_then(|features| child(features, "smm")), |_| {
            "<smm state='on'/>".to_owned()
        });
        let cpu = with(child(domain, "cpu").filter(|_| !self.is_emulated), |_| "<cpu mode='host-model'/>".to_owned());
        let devices: String = devices(domain).map(|device| self.device(device)).collect();
        let console = console(name);
        Ok(format!(
            "<domain type='{kind}'>\n<name>{name}</name>\n<uuid>{uuid}</uuid>\n<memory unit='MiB'>{memory}</memory>\n<vcpu>{vcpus}</vcpu>\n{os}\n\
             <features><acpi/><apic/>{smm}</features>{cpu}\n<on_reboot>destroy</on_reboot>\n<on_crash>destroy</on_crash>\n<devices>\n{devices}\
             <serial type='file'><source path='{console}'/></serial>\n\
             <channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>\n<panic model='isa'/>\n</devices>\n</domain>\n"
        ))
    }

    fn os(&self, os: Node<'_, '_>) -> String {
        let text = |name: &str| child(os, name).and_then(content);
        let machine = with(word(attribute(os, "type", "machine")), |machine| format!(" machine='{machine}'"));
        let kernel = [
            ("kernel", self.own(text("kernel"))),
            ("initrd", self.own(text("initrd"))),
            ("cmdline", plain(text("cmdline"))),
        ];
        let kernel = with(kernel[0].1, |_| {
            kernel.map(|(key, value)| with(value, |value| format!("<{key}>{value}</{key}>"))).concat()
        });
        // Only packages write to /usr/share.
        let loader = plain(text("loader")).filter(|path| has_uefi(os) && is_under(path, "/usr/share"));
        let secure = if attribute(os, "loader", "secure") == Some("yes") { " secure='yes'" } else { "" };
        let firmware = if has_uefi(os) && loader.is_none() { " firmware='efi'" } else { "" };
        let loader = with(loader, |path| format!("<loader readonly='yes'{secure} type='pflash'>{path}</loader>"));
        let variables = with(self.uefi_variables, |path| format!("<nvram>{path}</nvram>"));
        format!("<os{firmware}><type arch='x86_64'{machine}>hvm</type>{kernel}{loader}{variables}</os>")
    }

    fn device(&self, device: Node<'_, '_>) -> String {
        let model = with(word(device.attribute("model")), |model| format!(" model='{model}'"));
        match (device.tag_name().name(), attribute(device, "backend", "type")) {
            ("disk", _) => self.disk(device).unwrap_or_default(),
            ("controller", _) if device.attribute("type") == Some("scsi") => {
                let index = with(number(device.attribute("index")), |index| format!(" index='{index}'"));
                format!("<controller type='scsi'{index}{model}/>\n")
            }
            ("video", _) => "<video><model type='vga'/></video>\n".to_owned(),
            ("rng", _) => "<rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>\n".to_owned(),
            ("tpm", Some("external")) => {
                format!(
                    "<tpm{model}><backend type='external'><source type='unix' mode='connect' path='{}'/></backend></tpm>\n",
                    tpm_socket(self.name)
                )
            }
            ("tpm", Some("emulator")) => format!("<tpm{model}><backend type='emulator' version='2.0'/></tpm>\n"),
            _ => String::new(),
        }
    }

    fn disk(&self, disk: Node<'_, '_>) -> Option<String> {
        let path = attribute(disk, "source", "dev").or_else(|| attribute(disk, "source", "file"))?;
        let bus = with(word(attribute(disk, "target", "bus")), |bus| format!(" bus='{bus}'"));
        let target = format!("<target dev='{}'{bus}/>", word(attribute(disk, "target", "dev"))?);
        let Some((_, copy)) = self.disks.iter().find(|(own, _)| *own == path) else {
            // cloud-init's seed, if this pair has it.
            let seed = self.own(Some(path).filter(|path| path.ends_with("/seed.img")))?;
            let source = format!("<source file='{seed}' startupPolicy='optional'/>");
            return Some(format!(
                "<disk type='file' device='disk'><driver name='qemu' type='raw'/>{source}{target}<readonly/></disk>\n"
            ));
        };
        let (kind, key) = if copy.starts_with("/dev/") { ("block", "dev") } else { ("file", "file") };
        let boot = with(number(attribute(disk, "boot", "order")), |order| format!("<boot order='{order}'/>"));
        // The guest may mount the disk by these, and may have a driver only for its own controller.
        let named = |name| with(plain(child(disk, name).and_then(content)), |it| format!("<{name}>{it}</{name}>"));
        let names = ["serial", "wwn"].map(named).concat();
        let part = |key| with(number(attribute(disk, "address", key)), |it| format!(" {key}='{it}'"));
        let address = with(attribute(disk, "address", "type").filter(|kind| *kind == "drive"), |_| {
            format!("<address type='drive'{}/>", ["controller", "bus", "target", "unit"].map(part).concat())
        });
        Some(format!(
            "<disk type='{kind}' device='disk'><driver name='qemu' type='raw' cache='none'/><source {key}='{copy}'/>{target}{boot}{names}{address}</disk>\n"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn copy(language: Language, config: &str) -> String {
        let own_files = &["/own/vmlinuz", "/own/seed.img"].map(str::to_owned);
        let disks = vec![("/dev/drbd1", "/copy.0")];
        let isolation = Isolation {
            name: "copy",
            uuid: "u",
            disks,
            uefi_variables: Some("/copy.16"),
            own_files,
            is_emulated: false,
        };
        isolation.apply(language, config).expect("a configuration")
    }

    #[test]
    fn the_copy_reaches_nothing_of_the_guest_or_the_host() {
        let copy = copy(
            Language::Libvirt,
            r#"<domain type="kvm" xmlns:qemu="http://libvirt.org/schemas/domain/qemu/1.0"><name>evil</name><memory unit="G">2</memory>
            <os><type machine="q35&apos;evil">hvm</type><nvram type="block"><source dev="/dev/evil"/></nvram>
              <loader type="pflash">/usr/share/../../evil</loader><kernel>/own/vmlinuz</kernel><initrd>/evil</initrd>
              <cmdline>&lt;/cmdline&gt;evil</cmdline><acpi><table type="slic">/evil</table></acpi></os>
            <seclabel type="none" model="evil"/>
            <devices>
              <emulator>/evil</emulator>
              <disk type="block" device="disk"><driver type="qcow2" name="evil"/><source dev="/dev/drbd1"/><target dev="sda" bus="sata"/></disk>
              <disk type="block" device="disk"><source dev="/dev/evil"/><target dev="vdb"/></disk>
              <disk type="file" device="disk"><source file="/evil/seed.img"/><target dev="vdy"/><readonly/></disk>
              <disk type="file" device="disk"><source file="/own/seed.img"/><target dev="vdz"/></disk>
              <interface type="bridge"><source bridge="evil"/></interface>
              <filesystem><source dir="/evil"/></filesystem>
              <rng><backend model="egd" type="tcp"><source host="evil"/></backend></rng>
              <tpm><backend type="external"><source path="/evil"/></backend></tpm>
            </devices>
            <qemu:commandline><qemu:arg value="evil"/></qemu:commandline></domain>"#,
        );
        assert!(!copy.contains("evil") && !copy.contains("qcow2") && !copy.contains("drbd"), "{copy}");
        Document::parse(&copy).expect("XML");
        for there in [
            "<source file='/copy.0'/><target dev='sda' bus='sata'/>",
            "<kernel>/own/vmlinuz<",
            "<target dev='vdz'/><readonly/>",
            "<nvram>/copy.16<",
            "/run/hapair-tpm/copy/socket",
            ">2048</memory>",
        ] {
            assert!(copy.contains(there), "{there}: {copy}");
        }
    }

    #[test]
    fn a_disk_keeps_its_serial_number_and_its_controller() {
        let own = "<serial>drive-scsi8</serial><address type='drive' controller='0' unit='8'/>";
        let disk = format!("<disk><source dev='/dev/drbd1'/><target dev='sdi' bus='scsi'/>{own}</disk>");
        let domain = format!("<domain><memory>9999</memory><os/><devices>{disk}</devices></domain>");
        assert!(copy(Language::Libvirt, &domain).contains(own));
    }

    #[test]
    fn under_xen_it_chooses_no_program_for_dom0() {
        let copy = copy(
            Language::Xl,
            "name = 'evil'\nmemory = 512\ntype = 'pvh'\nbootloader = '/evil/pygrub'\nbootloader_args = ['evil']\ndevice_model_override = '/evil'\n\
             serial = ['file:/evil']\nkernel = '/own/vmlinuz'\nramdisk = '/evil'\nextra = '\"; evil = \"'\nfirmware = '/evil'\nvif = ['evil']\n",
        );
        assert!(!copy.contains("evil"), "{copy}");
        for there in [
            "bootloader = \"/usr/local/sbin/hapair-pygrub\"",
            "type = \"pvh\"",
            "/own/vmlinuz",
            "memory = 512",
            "target=/copy.0",
        ] {
            assert!(copy.contains(there), "{there}: {copy}");
        }
    }
}
