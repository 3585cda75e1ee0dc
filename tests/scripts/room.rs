//! The free space check before `hapair update` drains a node.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

/// The check's message for this apt output, with this many MiB free in /usr and /boot. A new package takes 400 MiB, and
/// a file in /boot 30 MiB.
fn complaint(pending: &str, [usr, boot]: [u32; 2]) -> String {
    let tools = format!(
        r#"upgrade() {{ printf '{pending}\n'; }}
        df() {{ echo header; if [ "$2" = /usr ]; then free={usr}; else free={boot}; fi; echo "disk 1 1 $((free * 1024))"; }}
        find() {{ echo 30720; }}
        apt_cache() {{ shift 2; for name; do echo 'Installed-Size: 409600'; done; }}"#
    );
    let script = include_str!("../../steps/operations/room.sh").replace("apt-cache", "apt_cache");
    let output =
        duct::cmd!("sh", "-c", format!("{tools}\n{script}\nhas_room")).stderr_capture().unchecked().run().unwrap();
    assert_eq!(output.status.success(), output.stderr.is_empty());
    String::from_utf8(output.stderr).unwrap().split(';').next().unwrap().to_owned()
}

#[test]
fn an_update_needs_room_for_its_new_packages_and_for_a_new_kernel_in_boot() {
    let upgraded = "Inst linux-image-amd64 [6.1.1] (6.1.2 Debian:12/stable [amd64])";
    let kernel = format!(r"Inst linux-image-6.1.0-57-amd64 (6.1.2 Debian:12/stable [amd64])\n{upgraded}");
    assert_eq!([complaint(upgraded, [100, 0]), complaint(&kernel, [500, 90])], ["", ""]);
    assert_eq!(complaint(upgraded, [99, 0]), "the update needs 100 MiB in /usr, which has 99 MiB left");
    assert_eq!(complaint(&kernel, [499, 90]), "the update needs 500 MiB in /usr, which has 499 MiB left");
    assert_eq!(complaint(&kernel, [500, 89]), "the update needs 90 MiB in /boot, which has 89 MiB left");
}
