//! The search for security updates and what `status` reads of it, with stand-ins for apt and dpkg.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

/// `apt-get update` ends with `$UPDATE`, and the version of libc6 is `$LIBC`.
const STAND_INS: &str = r#"
cp() { :; }
apt() {
    case $* in *" update") return "$UPDATE" ;; esac
    echo 'Inst libc6:amd64 [2.36-9] (2.36-9+deb12u4 Debian:12.5/stable, Debian-Security:12/stable-security [amd64]) []'
    echo 'Inst corosync [1:3.1.7-1] (1:3.1.7-2 Ubuntu:24.04/noble-updates, Ubuntu:24.04/noble-security [amd64])'
    echo 'Inst tzdata [2024a-0] (2025b-0 Debian:12-updates/stable-updates [all]) [debian-security-support:amd64 ]'
    echo 'Inst linux-image-6.1.0-18-amd64 (6.1.76-1 Debian-Security:12/stable-security [amd64])'
}
installed() { printf '%s\n' corosync=1:3.1.7-1 "libc6=$LIBC" tzdata=2024a-0; }
"#;

#[test]
fn security_updates_are_pending_until_they_are_installed() {
    let folder = tempfile::tempdir().unwrap();
    let run = |script: &str, update: &str, libc: &str| {
        let script = script.replace("/run/hapair/", "./").replace("apt-get", "apt").replace("dpkg-query", "installed");
        let shell = duct::cmd!("sh", "-c", format!("{STAND_INS}{script}")).dir(folder.path());
        shell.env("UPDATE", update).env("LIBC", libc).read().unwrap()
    };
    for (update, libc, expected) in [
        ("0", "2.36-9", "security-updates corosync libc6 "),
        ("0", "2.36-9+deb12u4", "security-updates corosync "),
        ("100", "2.36-9", "security-updates corosync libc6 |security-updates-stale yes"),
    ] {
        run(include_str!("../../templates/health/updates.tera"), update, libc);
        let notes = run(include_str!("../../src/diagnosis/status/notes.sh"), update, libc);
        assert_eq!(notes.lines().filter(|it| it.starts_with("security")).collect::<Vec<_>>().join("|"), expected);
    }
}
