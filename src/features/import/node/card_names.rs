//! Preserves the names of a Linux guest's network interfaces in cases where no QEMU hardware would reproduce them.

use anyhow::{Result, ensure};

use crate::features::backup::node::guestfish::Guestfish;

/// Returns the path and content of a systemd link file. The guest's own link files take precedence over it.
fn rule(mac: &str, name: &str) -> (String, String) {
    let text = format!(
        "# Written by hapair: the name that this card had under VMware.\n\
         [Match]\nMACAddress={mac}\nDriver=virtio_net\nKernelCommandLine=!net.ifnames=0\n\n[Link]\nName={name}\n"
    );
    (format!("/etc/systemd/network/98-hapair-{name}.link"), text)
}

/// Adds a naming rule for each network interface to the Linux system on these disks.
pub(super) fn bind(disks: &[String], cards: &[(String, String)]) -> Result<()> {
    let (mut fish, mut is_found) = (Guestfish::start("--rw", disks)?, false);
    for root in fish.ask("inspect-os", &[])? {
        if fish.ask("inspect-get-type", &[&root])? != ["linux"] {
            continue;
        }
        is_found = true;
        fish.ask("mount", &[&root, "/"])?;
        // This symlink means that an administrator has switched predictable interface names off.
        let is_off = fish.is_true("is-symlink", &["/etc/systemd/network/99-default.link"])?;
        let has_selinux = fish.is_true("exists", &["/etc/selinux/config"])?;
        for (path, text) in cards.iter().filter(|_| !is_off).map(|(mac, name)| rule(mac, name)) {
            fish.ask("mkdir-p", &["/etc/systemd/network"])?;
            fish.ask("write", &[&path, &text])?;
            for path in ["/etc/systemd/network", &path].into_iter().filter(|_| has_selinux) {
                let label = "system_u:object_r:etc_t:s0";
                fish.ask("setxattr", &["security.selinux", label, &label.len().to_string(), path])?;
            }
        }
        fish.ask("umount-all", &[])?;
    }
    fish.ask("shutdown", &[])?;
    ensure!(is_found, "no Linux was found on its disks, or they are encrypted");
    Ok(())
}
