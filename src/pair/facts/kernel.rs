//! What the running kernel and the firmware support.

use crate::node::{Cmd, Output};
use crate::pair::unfit;

/// The options that the running kernel needs to be dom0.
const CONFIG: &str = r#"IFS= read -r release </proc/sys/kernel/osrelease
[ -r "/boot/config-$release" ] || exit 3
exec grep -E '^CONFIG_XEN(_PV|_DOM0|_PV_DOM0)?=y' "/boot/config-$release""#;

/// A module that is loaded is not looked up: /proc/drbd has DRBD's version, and OCFS2's doesn't matter.
const DRBD: &str = "[ -d /sys/module/drbd ] || exec modinfo -F version drbd";
const OCFS2: &str = "[ -d /sys/module/ocfs2 ] || exec modinfo -F filename ocfs2";

/// What the kernel supports.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Kernel {
    /// `6.1.0-56-amd64`.
    pub release: String,
    /// `x86_64`.
    pub machine: String,
    /// Version of the DRBD module: the loaded one, or the one that would be loaded; `None` without a module.
    pub drbd: Option<String>,
    /// Whether an OCFS2 module exists; `None` if unknown.
    pub ocfs2: Option<bool>,
    /// Whether the kernel can run as Xen's dom0; `None` if the kernel's configuration file is missing.
    pub dom0: Option<bool>,
    /// Secure Boot is enabled. False if the firmware does not support it.
    pub secure_boot: bool,
}

pub(super) fn reads() -> Vec<Cmd> {
    vec![
        Cmd::read(["uname", "-n", "-r", "-m"]),
        Cmd::read_sh(DRBD, [""; 0]),
        Cmd::read_sh(OCFS2, [""; 0]),
        Cmd::read_sh(CONFIG, [""; 0]),
        Cmd::read(unfit::SECURE_BOOT),
    ]
}

/// The host name and the kernel; `None` if the node does not even report its kernel. `drbd` is the text of /proc/drbd.
pub(super) fn parse(outputs: &[Output], drbd: &str) -> Option<(String, Kernel)> {
    let [uname, modinfo, ocfs2, config, secure_boot] = outputs else { return None };
    let text = uname.text();
    let mut words = text.split_whitespace().map(str::to_owned);
    let (hostname, release, machine) = (words.next()?, words.next()?, words.next()?);
    let loaded = drbd.lines().find_map(|line| line.strip_prefix("version: ")?.split_whitespace().next());
    let shipped = modinfo.text();
    Some((
        hostname,
        Kernel {
            release,
            machine,
            drbd: loaded.or(shipped.split_whitespace().next()).map(str::to_owned),
            ocfs2: match ocfs2.code {
                0 => Some(true),
                127 => None,
                _ => Some(false),
            },
            dom0: match config.code {
                0 => Some(config.text().lines().any(|line| line.contains("_DOM0=y"))),
                // grep found none of the options.
                1 => Some(false),
                _ => None,
            },
            secure_boot: unfit::has_secure_boot(secure_boot),
        },
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::scripted::{fails, succeeds};

    fn outputs() -> Vec<Output> {
        vec![
            succeeds("node1 6.1.0-56-amd64 x86_64\n"),
            succeeds("8.4.11\n"),
            succeeds("/lib/modules/6.1.0-56-amd64/kernel/fs/ocfs2/ocfs2.ko\n"),
            succeeds("CONFIG_XEN=y\nCONFIG_XEN_PV=y\nCONFIG_XEN_PV_DOM0=y\nCONFIG_XEN_DOM0=y\n"),
            fails(1, "od: /sys/firmware/efi/efivars/...: No such file or directory"),
        ]
    }

    #[test]
    fn debians_standard_kernel_supports_everything() {
        let (name, kernel) = parse(&outputs(), "").expect("a kernel");
        assert_eq!((name.as_str(), kernel.release.as_str()), ("node1", "6.1.0-56-amd64"));
        assert_eq!(kernel.drbd.as_deref(), Some("8.4.11"));
        assert_eq!((kernel.ocfs2, kernel.dom0, kernel.secure_boot), (Some(true), Some(true), false));
    }

    #[test]
    fn what_a_cloud_kernel_lacks_and_secure_boot_are_detected() {
        let mut outputs = outputs();
        outputs[0] = succeeds("node1 6.1.0-56-cloud-amd64 x86_64\n");
        outputs[2] = fails(1, "modinfo: ERROR: Module ocfs2 not found.");
        outputs[3] = fails(1, "");
        outputs[4] = succeeds("   1\n");
        let (_, kernel) = parse(&outputs, "").expect("a kernel");
        assert!(kernel.secure_boot);
        assert_eq!((kernel.ocfs2, kernel.dom0), (Some(false), Some(false)));
    }

    #[test]
    fn the_loaded_module_takes_precedence_over_the_one_on_disk() {
        let (_, kernel) = parse(&outputs(), "version: 9.2.13 (api:2/proto:86-122)\n").expect("a kernel");
        assert_eq!(kernel.drbd.as_deref(), Some("9.2.13"));
        let mut outputs = outputs();
        outputs[1..].fill(fails(127, "not found"));
        let (_, kernel) = parse(&outputs, "").expect("a kernel");
        assert_eq!((kernel.drbd, kernel.ocfs2, kernel.dom0), (None, None, None));
        assert!(parse(&[], "").is_none());
    }
}
