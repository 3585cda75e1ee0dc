//! The hourly disk health check, with a mock smartctl.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

/// Each word of `$DISKS` is DEVICE:SERIAL, or has `asleep` or `dead` for its serial number.
const SMARTCTL: &str = r#"
smartctl() { for disk in $DISKS; do echo "/dev/${disk%:*} -d sat"; done; }
timeout() {
    for disk in $DISKS; do case $* in *"/dev/${disk%:*}") break ;; esac; done
    case $disk in *:asleep) return 3 ;; *:dead) return 2 ;; esac
    printf '{"serial_number":"%s","smart_status":{}}' "${disk#*:}"
}
"#;

#[test]
fn a_disk_that_used_to_answer_is_missed_until_it_is_back() {
    let folder = tempfile::tempdir().unwrap();
    let script =
        include_str!("../../templates/health/smart.tera").replace("/run/hapair/", "").replace("/var/lib/hapair/", "");
    for (disks, expected) in [
        ("xa:A xb:B xc:dead", "A.json B.json"),
        ("xa:B xb:A", "A.json B.json"),
        ("xa:asleep xb:dead", "A.silent B.json"),
        ("xa:A xb:C", "A.json B.silent C.json"),
        ("", "A.silent B.silent C.silent"),
    ] {
        let shell = duct::cmd!("sh", "-c", format!("{SMARTCTL}{script}cd disks && echo *"));
        assert_eq!(shell.dir(folder.path()).env("DISKS", disks).read().unwrap(), expected, "{disks}");
    }
}
