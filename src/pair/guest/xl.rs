//! An `xl` configuration (xl.cfg(5)), or one for xm in the same format.

use super::{Guest, Need};

/// Keys that name a file that is read when the VM starts.
const FILES: [(&str, &str); 13] = [
    ("kernel", "kernel"),
    ("ramdisk", "initrd"),
    ("bootloader", "boot loader"),
    ("firmware", "firmware"),
    ("firmware_override", "firmware"),
    ("bios_path_override", "firmware"),
    ("acpi_firmware", "firmware table"),
    ("smbios_firmware", "firmware table"),
    ("device_tree", "device tree"),
    ("device_model_override", "device model"),
    ("stubdomain_kernel", "kernel of the device model"),
    ("stubdomain_ramdisk", "initrd of the device model"),
    ("pvshim_path", "PV shim"),
];

/// Keys that pass a device or resource of the host through to the guest.
const PASSTHROUGH_KEYS: [(&str, &str); 7] = [
    ("pci", "a PCI device of the host"),
    ("usbdev", "a USB device of the host"),
    ("usbdevice", "a USB device of the host"),
    ("dtdev", "a device of the host"),
    ("ioports", "I/O ports of the host"),
    ("irqs", "interrupts of the host"),
    ("iomem", "I/O memory of the host"),
];

/// Parses a configuration. Parts that can't be parsed are skipped, because xl itself will report them.
pub(super) fn read(text: &str) -> Guest {
    let given = Assignments::read(text);
    let (all, one) = (|key: &str| given.all(key), |key: &str| given.first(key));
    let mut needs = Vec::new();
    for (key, what) in FILES {
        needs.extend(one(key).filter(|path| path.starts_with('/')).map(|path| Need::File(what, path.to_owned())));
    }
    needs.extend(all("disk").iter().filter_map(|disk| of_disk(disk)));
    needs.extend(all("p9").iter().filter_map(|share| {
        let path = option(share, "path")?;
        Some(Need::NodeBound(format!("a directory of the host ({path})")))
    }));
    let mut macs = Vec::new();
    for card in all("vif") {
        macs.extend(option(card, "mac").map(str::to_ascii_lowercase));
        let (bridge, script) = (option(card, "bridge").unwrap_or_default(), option(card, "script").unwrap_or_default());
        let is_routed = script.contains("route") || script.contains("nat");
        if !is_routed {
            // With Open vSwitch, `ovsbr0.20:30` is a bridge with its VLANs.
            let vlans = |c: char| script.contains("openvswitch") && ".:".contains(c);
            needs.push(Need::Bridge(bridge.split(vlans).next().unwrap_or_default().to_owned()));
        }
    }
    for (key, what) in PASSTHROUGH_KEYS {
        let parts = all(key).iter().filter(|part| key != "usbdevice" || part.starts_with("host:"));
        needs.extend(parts.filter(|part| !part.is_empty()).map(|part| Need::NodeBound(format!("{what} ({part})"))));
    }
    for port in all("serial") {
        if let Some(path) = port.strip_prefix("file:").or_else(|| port.strip_prefix("pipe:")) {
            needs.push(Need::CreatedFile("output of a serial port", path.to_owned()));
        } else if port.starts_with("/dev/") {
            needs.push(Need::File("serial port", port.clone()));
        }
    }
    // A display without a password gets a socket, regardless of its configured address.
    let protected = [("vnclisten", "vncpasswd"), ("spicehost", "spicepasswd")];
    let screens = all("vfb").iter().filter_map(|screen| option(screen, "vncpasswd").and(option(screen, "vnclisten")));
    let listens =
        protected.into_iter().filter_map(|(address, password)| one(password).and(one(address))).chain(screens);
    let addresses = listens.filter(|address| !address.starts_with("unix:"));
    needs.extend(addresses.map(|address| Need::Address(without_port(address).to_owned())));
    Guest {
        name: one("name").map(str::to_owned),
        uuid: one("uuid").map(str::to_ascii_lowercase),
        memory_mib: one("memory").or_else(|| one("maxmem")).and_then(|mib| mib.parse().ok()),
        macs,
        needs,
    }
}

/// Removes the display number from an address such as `192.0.2.1:0`.
fn without_port(address: &str) -> &str {
    match address.rsplit_once(':') {
        Some((host, _)) if !host.contains(':') => host,
        _ => address,
    }
}

/// The value of `key=` in a comma-separated list.
pub(super) fn option<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    text.split(',').find_map(|part| part.trim().strip_prefix(key)?.trim_start().strip_prefix('=')).map(str::trim)
}

/// Whether a disk is a CD drive.
pub(super) fn is_cd(disk: &str) -> bool {
    disk.split([',', ':']).any(|word| ["cdrom", "devtype=cdrom"].contains(&word.trim()))
}

/// What a disk needs, in any notation (xl-disk-configuration(5), and the older ones of xm); nothing for an empty drive.
fn of_disk(disk: &str) -> Option<Need> {
    let path = target(disk);
    if is_cd(disk) {
        return (!path.is_empty()).then(|| Need::File("CD", path.to_owned()));
    }
    Some(Need::Data("disk", if path.is_empty() { disk.to_owned() } else { path.to_owned() }))
}

/// The path of a disk.
pub(super) fn target(disk: &str) -> &str {
    if let Some(at) = disk.find("target=") {
        // `target=` always comes last and includes everything that follows.
        return disk[at + "target=".len()..].trim();
    }
    let first = disk.split(',').next().unwrap_or_default().trim();
    // An empty drive has no path, only options: `format=raw,vdev=hdc,devtype=cdrom`.
    if first.contains('=') && !first.starts_with('/') {
        return "";
    }
    // After the prefixes, such as `tap:aio:`, a path may have colons of its own.
    let prefixes = first.find('/').map_or(first, |path| &first[..path]);
    first[prefixes.rfind(':').map_or(0, |colon| colon + 1)..].trim()
}

/// Every `key = value` in order, with the strings and numbers of the value, which may be a list over several lines.
pub(super) struct Assignments(Vec<(String, Vec<String>)>, Option<usize>);

impl Assignments {
    /// The strings and numbers assigned to a key. The last assignment wins.
    pub(super) fn all(&self, key: &str) -> &[String] {
        self.0.iter().rev().find(|(name, _)| name == key).map(|(_, values)| values.as_slice()).unwrap_or_default()
    }

    /// Every key with each of its effective values.
    pub(super) fn each(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().flat_map(|(key, values)| values.iter().map(move |value| (key.as_str(), value.as_str())))
    }

    /// The first value of a key, unless that value is empty.
    pub(super) fn first(&self, key: &str) -> Option<&str> {
        self.all(key).first().map(String::as_str).filter(|value| !value.is_empty())
    }

    /// The number of the first line that xl can't parse. xm accepted any Python expression; xl accepts only strings,
    /// numbers and lists.
    pub(super) fn unreadable_line(&self) -> Option<usize> {
        self.1
    }

    pub(super) fn read(text: &str) -> Self {
        let mut unreadable = None;
        let mut found: Vec<(String, Vec<String>)> = Vec::new();
        let mut latest = std::collections::HashMap::<String, usize>::new();
        let line = std::cell::Cell::new(1);
        let mut rest = text.chars().inspect(|c| line.set(line.get() + usize::from(*c == '\n'))).peekable();
        let (mut word, mut depth, mut in_value) = (String::new(), 0_u32, false);
        while let Some(c) = rest.next() {
            let mut end = |word: &mut String| {
                if in_value
                    && !word.is_empty()
                    && let Some((_, values)) = found.last_mut()
                {
                    values.push(std::mem::take(word));
                }
            };
            match c {
                '#' => while rest.next_if(|c| *c != '\n').is_some() {},
                '"' | '\'' => {
                    let mut string = String::new();
                    while let Some(next) = rest.next_if(|next| *next != c && *next != '\n') {
                        let plain = if next == '\\' { rest.next().unwrap_or(next) } else { next };
                        string.push(plain);
                    }
                    rest.next();
                    if let Some((_, values)) = found.last_mut().filter(|_| in_value) {
                        values.push(string);
                    }
                }
                '=' if !in_value => {
                    let key = word.trim().trim_end_matches('+').trim().to_owned();
                    let earlier =
                        latest.insert(key.clone(), found.len()).map(|index| std::mem::take(&mut found[index].1));
                    let values = earlier.filter(|_| word.trim().ends_with('+')).unwrap_or_default();
                    found.push((key, values));
                    word.clear();
                    in_value = true;
                }
                '[' | '(' => depth += 1,
                ']' | ')' => {
                    end(&mut word);
                    depth = depth.saturating_sub(1);
                }
                '\n' | ';' if depth == 0 => {
                    end(&mut word);
                    word.clear();
                    in_value = false;
                }
                ',' | '\n' | ';' => end(&mut word),
                c if c.is_whitespace() && in_value => end(&mut word),
                c => {
                    let number = if word.is_empty() { c.is_ascii_digit() } else { c.is_ascii_hexdigit() || c == 'x' };
                    if in_value && !number {
                        unreadable.get_or_insert(line.get());
                    }
                    word.push(c);
                }
            }
        }
        if let Some((_, values)) = found.last_mut().filter(|_| in_value && !word.is_empty()) {
            values.push(word);
        }
        Self(found, unreadable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn complaint(text: &str) -> Option<String> {
        read(text).problem("vm02", "/drbd0")
    }

    #[test]
    fn every_notation_of_a_disk_is_parsed() {
        for disk in [
            "'tap:aio:/drbd0/xen/vm02/a.img,xvda,w'",
            "\"file:/drbd0/a.img,xvda,w\"",
            "'/drbd0/a.img,raw,xvda,rw'",
            "'format=raw,vdev=xvda,access=rw,target=/drbd0/a.img'",
            // A drive without a disc, in both notations.
            "'/drbd0/a.img,raw,xvda,rw', 'format=raw,vdev=hdc,access=ro,devtype=cdrom,target='",
            "',raw,hdc,cdrom'",
            "'format=empty,vdev=hdc,access=ro,devtype=cdrom'",
        ] {
            assert_eq!(complaint(&format!("name = \"vm02\"\ndisk = [ {disk} ]\n")), None, "{disk}");
        }
        let two = "name='vm02' # the guest\ndisk = [\n  '/drbd0/a.img,raw,xvda,rw',  # system\n  'phy:/dev/sdb1,xvdb,w',\n]\n";
        let complaint = complaint(two).expect("a local disk");
        assert!(complaint.starts_with("its disk /dev/sdb1 is not below /drbd0"), "{complaint}");
    }

    #[test]
    fn paths_that_only_look_shared_are_not() {
        assert!(complaint("name=\"vm02\"\ndisk=['/drbd01/a.img,raw,xvda,rw']").is_some());
        assert!(complaint("name=\"vm02\"\ndisk=['/drbd0/../srv/a.img,raw,xvda,rw']").is_some());
    }

    #[test]
    fn the_name_must_match_the_vm() {
        assert!(complaint("name = \"vm01\"\n").is_some_and(|text| text.starts_with("it is named vm01")));
        assert!(complaint("# name = \"vm02\"\n").is_some());
        assert_eq!(complaint("name = \"vm02\"\n"), None);
        assert_eq!(complaint("memory = 512; name = 'vm02'"), None);
    }

    #[test]
    fn needs_from_the_host_are_found() {
        let guest = read(
            "name = 'web.example.lan'\nkernel = '/boot/vmlinuz-6.1.0-25-amd64'\nramdisk='/boot/initrd.img-6.1.0-25-amd64'\n\
             root = '/dev/xvda2 ro'\nbootloader = 'pygrub'\nmemory  = '65536'\nuuid = \"C0FFEE00-0000-4000-8000-000000000001\"\n\
             disk = [ '/srv/iso/debian.iso,raw,hdc,cdrom', ]\n\
             vif = [ 'mac=00:16:3E:00:00:01,bridge=br7', 'ip=192.0.2.9,script=vif-route', '' ]\n\
             pci = [ '03:00.0' ]\nserial = [ 'file:/var/log/vm.log', 'pty' ]\nvnclisten = '192.0.2.1:0'\nvncpasswd = 'hush'\nvcpus = 2",
        );
        assert_eq!((guest.name.as_deref(), guest.memory_mib), (Some("web.example.lan"), Some(65536)));
        assert_eq!(guest.uuid.as_deref(), Some("c0ffee00-0000-4000-8000-000000000001"));
        assert_eq!(guest.macs, ["00:16:3e:00:00:01"]);
        let file = |what, path: &str| Need::File(what, path.to_owned());
        assert_eq!(
            guest.needs,
            [
                file("kernel", "/boot/vmlinuz-6.1.0-25-amd64"),
                file("initrd", "/boot/initrd.img-6.1.0-25-amd64"),
                file("CD", "/srv/iso/debian.iso"),
                Need::Bridge("br7".to_owned()),
                Need::Bridge(String::new()),
                Need::NodeBound("a PCI device of the host (03:00.0)".to_owned()),
                Need::CreatedFile("output of a serial port", "/var/log/vm.log".to_owned()),
                Need::Address("192.0.2.1".to_owned()),
            ]
        );
    }
}
