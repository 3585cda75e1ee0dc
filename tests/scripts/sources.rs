//! The repair of apt's sources, with the real apt in a folder of its own. Nothing is fetched from the sources that it adds.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;

use hapair::pair::facts::setup::SOURCES;
use hapair::plan::template::Templates;
use serde_json::json;

const DVD: &str = "deb cdrom:[Debian]/ bookworm main\n";

/// Given this file below /etc/apt, returns whether the survey finds the sources unusable, and whether the repair adds
/// Debian's sources.
fn repair(file: &str, text: &str) -> [bool; 2] {
    let folder = tempfile::tempdir().unwrap();
    let (root, file) = (folder.path().to_str().unwrap(), format!("etc/apt/{file}"));
    let write = |path: &str, text: &str| {
        let path = folder.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text.replace("ROOT", root)).unwrap();
    };
    for (source, package) in
        [("vendor/dists/stable", "tool"), ("vendor/dists/bookworm", "tool"), ("mirror/dists/bookworm", "drbd-utils")]
    {
        let entry = format!("Package: {package}\nVersion: 1\nArchitecture: all\nFilename: a.deb\nSize: 1\n");
        write(&format!("{source}/main/binary-amd64/Packages"), &entry);
    }
    for empty in ["status", "var/lib/apt/lists/partial/.keep", "var/cache/apt/.keep", "etc/apt/sources.list.d/.keep"] {
        write(empty, "");
    }
    write("config", r#"Dir "ROOT"; Dir::State::status "ROOT/status"; APT::Sandbox::User "root";"#);
    write("etc/os-release", "ID=debian\nVERSION_CODENAME=bookworm\n");
    write(&file, text);
    let run = |script: &str, verb: &str| {
        let script = script.replace("/var/", &format!("{root}/var/")).replace("/etc/", &format!("{root}/etc/"));
        let shell = duct::cmd!("sh", "-c", script, "sh", verb).env("APT_CONFIG", folder.path().join("config"));
        shell.stderr_null().unchecked().run().unwrap().status.success()
    };
    let is_unfit = run(&format!("{SOURCES}sources_are_unfit"), "");
    let script =
        Templates::load(None).unwrap().render("prepare/sources.tera", &json!({"apt_sources": SOURCES})).unwrap();
    assert!(run(&script, "replace") && !run(&format!("{SOURCES}sources_are_unfit"), ""), "{text}");
    let own = folder.path().join("etc/apt/sources.list.d/hapair-debian.list");
    let has_added = own.exists();
    assert!(run(&script, "restore") && !own.exists());
    assert_eq!(fs::read_to_string(folder.path().join(file)).unwrap(), text.replace("ROOT", root));
    [is_unfit, has_added]
}

#[test]
fn debians_sources_are_added_unless_another_one_has_its_packages() {
    let line = |source: &str| format!("deb [trusted=yes arch=amd64] file:ROOT/{source} main\n");
    let stanza = |uri: &str| {
        format!("Types: deb\nURIs: {uri}\nSuites: bookworm\nComponents: main\nArchitectures: amd64\nTrusted: yes\n\n")
    };
    for (file, text, expected) in [
        ("sources.list", DVD.to_owned() + &line("vendor stable"), [true, true]),
        ("sources.list", DVD.to_owned() + &line("vendor bookworm"), [true, true]),
        ("sources.list", format!("#{DVD}"), [true, true]),
        ("sources.list", line("mirror bookworm"), [false, false]),
        ("sources.list.d/a.list", DVD.to_owned() + &line("mirror bookworm"), [true, false]),
        ("sources.list.d/a.sources", stanza("cdrom:[Debian]/"), [true, true]),
        ("sources.list.d/a.sources", stanza("cdrom:[Debian]/") + &stanza("file:ROOT/mirror"), [true, false]),
    ] {
        assert_eq!(repair(file, &text), expected, "{text}");
    }
}
