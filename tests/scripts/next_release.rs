//! The switch to the next release, with the real apt in a folder of its own.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;

use tempfile::TempDir;

const SCRIPT: &str = concat!(
    include_str!("../../steps/operations/apt.sh"),
    include_str!("../../steps/operations/next_release.sh"),
    include_str!("../../steps/operations/switch_sources.sh"),
);
const PREVIEW: &str = "with_sources bookworm trixie upgrade --simulate";

/// A node with corosync and nano installed from the old suite. `files` are relative to /etc/apt.
fn node(files: &[(&str, &str)]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().display();
    let write = |path: &str, text: &str| {
        let path = folder.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text.replace("ROOT", &root.to_string())).unwrap();
    };
    let packages = |version: u8, more: &str| {
        ["corosync", "nano"]
            .map(|name| format!("Package: {name}\nVersion: {version}\nArchitecture: all\n{more}\n\n"))
            .concat()
    };
    write("mirror/trixie/Packages", &packages(2, "Filename: a.deb\nSize: 1"));
    write("var/lib/dpkg/status", &packages(1, "Status: install ok installed"));
    write("etc/apt/sources.list", "deb [trusted=yes] file:ROOT/mirror bookworm/\n");
    write("config", "Dir \"ROOT\"; Dir::State::status \"ROOT/var/lib/dpkg/status\"; APT::Sandbox::User \"root\";\n");
    for empty in
        ["var/lib/apt/lists/partial", "var/cache/apt/archives/partial", "etc/apt/preferences.d", "etc/apt/apt.conf.d"]
    {
        fs::create_dir_all(folder.path().join(empty)).unwrap();
    }
    for (name, text) in files {
        write(&format!("etc/apt/{name}"), text);
    }
    folder
}

fn run(node: &TempDir, command: &str) -> (bool, String) {
    let root = node.path().display().to_string();
    let script = ["/etc/apt", "/var/lib/hapair"]
        .iter()
        .fold(SCRIPT.replace("&& sync\n", "\n"), |text, path| text.replace(path, &format!("{root}{path}")));
    let shell = duct::cmd!("sh", "-c", format!("{script}\n{command}")).env("APT_CONFIG", node.path().join("config"));
    let output = shell.stderr_to_stdout().stdout_capture().unchecked().run().unwrap();
    (output.status.success(), String::from_utf8(output.stdout).unwrap().replace(&root, ""))
}

#[test]
fn what_would_keep_a_part_of_the_old_release_is_named_before_any_change() {
    let pin = |name: &str| format!("Package: {name}\nPin: version 1\nPin-Priority: 1001\n");
    for (file, text, goes_on, words) in [
        ("apt.conf.d/note", "// APT::Default-Release \"bookworm\";\n", true, "Inst nano [1] (2"),
        ("preferences.d/editor", &pin("nano"), true, "Kept nano"),
        ("preferences", &pin("coro*"), false, "corosync would stay"),
        ("apt.conf", "\nAPT { Default-Release \"bookworm\"; };\n", false, "/etc/apt/apt.conf:2: "),
        ("sources.list.d/a.sources", "Types: deb\nSuites: bookworm oldstable-updates\n", false, "a.sources:2: "),
    ] {
        let (went_on, said) = run(&node(&[(file, text)]), PREVIEW);
        assert!(went_on == goes_on && said.contains(words), "{file}: {said}");
    }
}

#[test]
fn the_path_of_a_key_changes_only_to_a_file_that_exists() {
    let source = "Enabled: no\nTypes: deb\nURIs: file:ROOT/bookworm\nSuites: bookworm-updates\nComponents: main\n\
        Signed-By: ROOT/etc/apt/a-bookworm.gpg ROOT/etc/apt/b-bookworm.gpg\n";
    let node = node(&[("sources.list.d/a.sources", source), ("b-trixie.gpg", "")]);
    let (went_on, said) =
        run(&node, "apply bookworm trixie >/dev/null 2>&1 && cat \"${APT_CONFIG%/*}\"/etc/apt/sources.list.d/*");
    assert!(went_on, "{said}");
    assert_eq!(said, source.replace("ROOT", "").replace("bookworm", "trixie").replace("a-trixie", "a-bookworm"));
}
