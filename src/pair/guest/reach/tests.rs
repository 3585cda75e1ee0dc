use super::*;
use crate::answers::{Disk, Image, Interface, TextFile};

/// A Windows guest created by virt-manager, as `virsh dumpxml` prints it while the guest runs.
const VIRT_MANAGER: &str = include_str!("../../../../tests/definitions/virt-manager.xml");

fn found(language: Language, text: &str) -> Vec<String> {
    let mut source = VmSource::plain(64, 1, Disk::new(1, Image::Blank));
    if let VmSource::Made { definition, firmware, interfaces, .. } = &mut source {
        *definition = Some(TextFile { path: String::new(), text: text.to_owned() });
        *firmware = if text.contains("pflash") { Firmware::Uefi } else { Firmware::Bios };
        interfaces.push(Interface { bridge: "br0".to_owned(), mac: None, pci_bus: None });
    }
    host_access_findings(language, &Vm::new("web", source))
}

fn domain(os: &str, devices: &str) -> Vec<String> {
    let text = format!(
        "<domain type='kvm' xmlns:q='urn:q'><os><type>hvm</type>{os}</os>\
         <devices><disk type='file' device='disk'><source file='/a.qcow2'/></disk>{devices}</devices></domain>"
    );
    found(Language::Libvirt, &text)
}

fn xl(more: &str) -> Vec<String> {
    found(Language::Xl, &format!("disk = ['phy:/dev/a,xvda,w']\nroot = '/dev/xvda'\nbootloader = 'pygrub'\n{more}"))
}

#[test]
fn ordinary_guests_have_no_finding() {
    assert_eq!(found(Language::Libvirt, VIRT_MANAGER), [""; 0]);
    assert_eq!(domain("<loader>/usr/share/seabios/bios.bin</loader>", ""), [""; 0]);
    for more in [
        "",
        "vif = [ 'ip=192.0.2.9,mac=00:16:3e:00:00:01,bridge=br0,rate=10Mb/s' ]\non_crash = 'preserve'\nvnclisten = '0.0.0.0'",
        "kernel = '/usr/lib/grub-xen/grub-x86_64-xen.bin'\nvfb = [ 'type=vnc,vnclisten=0.0.0.0,vncpasswd=a/b' ]",
        "builder = 'hvm'\nboot = 'dc'\nvnclisten = '0.0.0.0'\nspice = 1\nusbdevice = 'tablet'\nserial = 'tcp::7000,server'\nviridian = 1",
    ] {
        assert_eq!(xl(more), [""; 0], "{more}");
    }
}

#[test]
fn a_folder_is_harmless_only_for_its_own_use() {
    for path in
        ["/usr/share/keyrings/a.gpg", "/usr/share/OVMF/a.fd", "/dev/pts/0", "/var/lib/libvirt/qemu/channel/a", "a"]
    {
        for device in [
            "<serial type='file'><source path='PATH'/></serial>",
            "<serial type='pty'><log file='PATH'/></serial>",
            "<serial type='unix'><source mode='bind' path='PATH'/></serial>",
            "<console type='dev'><source path='PATH'/></console>",
            "<rng><backend model='random'>PATH</backend></rng>",
            "<filesystem><source dir='PATH'/></filesystem>",
            "<interface type='bridge'><rom file='PATH'/></interface>",
        ] {
            let found = domain("", &device.replace("PATH", path));
            assert!(found.iter().any(|it| it.contains(&format!("{path:?}"))), "{device} {path}: {found:?}");
        }
        assert_eq!(domain(&format!("<kernel>{path}</kernel>"), ""), [format!("os/kernel text={path:?}")]);
    }
    for loader in
        ["<loader readonly='no'>/usr/share/qemu/a</loader>", "<loader>/usr/share/qemu/../../../etc/a</loader>"]
    {
        assert_eq!(domain(loader, "").len(), 1, "{loader}");
    }
}

#[test]
fn whatever_is_unknown_is_found_even_without_a_path() {
    for (device, finding) in [
        ("<unheard/>", "devices/unheard"),
        ("<video unheard='1'/>", r#"devices/video unheard="1""#),
        ("<q:video/>", "devices/q:video"),
        ("<input type='tablet' q:type='mouse'/>", r#"devices/input type="tablet" q:type="mouse""#),
        ("<vsock model='virtio'/>", r#"devices/vsock model="virtio""#),
        ("<shmem name='other'/>", r#"devices/shmem name="other""#),
        ("<smartcard mode='host'/>", r#"devices/smartcard mode="host""#),
        ("<audio id='1' type='alsa'/>", r#"devices/audio id="1" type="alsa""#),
        ("<serial type='stdio'/>", r#"devices/serial type="stdio""#),
        ("<tpm><backend type='passthrough'/></tpm>", r#"devices/tpm/backend type="passthrough""#),
        ("<channel type='unix'><target type='guestfwd'/></channel>", r#"devices/channel/target type="guestfwd""#),
        ("<video><metadata/></video>", "devices/video/metadata"),
        (
            "<rng><backend model='random'>/dev/random<!-- -->x</backend></rng>",
            r#"devices/rng/backend model="random" text="/dev/randomx""#,
        ),
        ("</devices><seclabel type='none'/><devices>", r#"seclabel type="none""#),
        ("</devices><devices>", "a second <devices>"),
    ] {
        let found = domain("", device);
        assert!(found.iter().any(|it| it == finding), "{device}: {found:?}");
    }
}

#[test]
fn a_finding_has_all_values_but_no_password() {
    let options = "<q:commandline><q:arg value='-object'/><q:arg value='secret,id=a,data=hush'/></q:commandline>";
    let found = domain("", options).join("\n");
    assert!(found.contains(r#"q:commandline/q:arg value="-object""#) && !found.contains("hush"), "{found}");
}

#[test]
fn an_xl_file_may_have_only_known_keys_and_plain_values() {
    for more in [
        "bootloader = 'sh'",
        "bootloader_args = '--output=a'",
        "serial = 'file:a'",
        "serial = 'tcp:192.0.2.1:25'",
        "kernel = '/usr/share/a'",
        "acpi_firmware = 'a'",
        "boot = 'c,splash=a'",
        "usbdevice = 'host:1.2'",
        "pvcalls = [ 'backend=0' ]",
        "driver_domain = 1",
        "unheard = 1",
        "vif = [ 'backend=other' ]",
        "vif = [ 'script=sh' ]",
        "device_model_args = [ '-vnc' ]",
        "memory = 64 * 32",
        r#"vif = ['a"];bootloader="sh";x=["']"#,
        r"extra = '\057a'",
    ] {
        assert!(!xl(more).is_empty(), "{more}");
    }
}
