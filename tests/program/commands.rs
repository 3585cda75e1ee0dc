//! The commands as a user types them, on two machines that are reached by SSH.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_types)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::pair::{Pair, assert_no_secret};
use crate::screen::Screen;

#[test]
fn check_says_what_is_in_the_way_and_writes_nothing() {
    let pair = Pair::new();
    let before = pair.content();
    let (code, said) = pair.hapair(&["check"]);
    assert_eq!(code, 4, "{said}");
    for words in
        ["node1: there is no disk /dev/sda", "fencing-reach: node1", "the install would refuse. Nothing was changed."]
    {
        assert!(said.contains(words), "{words} is missing in\n{said}");
    }
    assert!(pair.content() == before, "something was written");
}

#[test]
fn a_step_alone_is_done_and_told_by_steps_and_status() {
    let pair = Pair::new();
    let fresh = pair.content();
    let of_hosts = |said: &str| said.lines().nth(10).unwrap().split_whitespace().take(4).collect::<Vec<_>>().join(" ");
    let (code, said) = pair.hapair(&["steps"]);
    assert_eq!((code, of_hosts(&said).as_str()), (0, "6 hosts to do"), "{said}");
    let (code, said) = pair.hapair(&["step", "drbd-resource"]);
    assert!(code == 4 && said.contains("needs the step hosts, which is not done"), "{said}");
    assert!(pair.content() == fresh, "what was refused has written something");

    let (code, said) = pair.hapair(&["step", "hosts"]);
    assert_eq!(code, 0, "{said}");
    for number in [1, 2] {
        let hosts = fs::read_to_string(pair.root(number).join("etc/hosts")).unwrap();
        assert!(hosts.contains("10.77.0.1\tnode1\n") && hosts.contains("10.77.0.2\tnode2\n"), "{hosts}");
    }
    let done = pair.content();
    let (code, said) = pair.hapair(&["steps"]);
    assert_eq!((code, of_hosts(&said).as_str()), (0, "6 hosts done Give"), "{said}");
    let (code, said) = pair.hapair(&["status"]);
    assert_eq!(code, 1, "{said}");
    assert!(said.contains("web: degraded") && said.contains("Pacemaker is not installed"), "{said}");
    // The remaining work is determined from the nodes, not from this machine's journal.
    assert!(
        said.contains("partition, node1: ") && !said.contains("hosts, node1") && !said.contains("checkpoints"),
        "{said}"
    );
    assert!(pair.content() == done, "status or steps have written something");
}

#[test]
fn undo_asks_first_and_takes_back_what_was_done() {
    let pair = Pair::new();
    let hosts = || [1, 2].map(|number| fs::read_to_string(pair.root(number).join("etc/hosts")).unwrap());
    let fresh = hosts();
    let (code, said) = pair.hapair(&["step", "hosts"]);
    assert_eq!(code, 0, "{said}");
    let done = pair.content();
    let (code, said) = pair.hapair(&["undo"]);
    assert_eq!(code, 2, "{said}");
    assert!(said.contains("restore what was at /etc/hosts") && said.contains("consent with --confirm web"), "{said}");
    let asked = |answer: &str| {
        let mut screen = Screen::plain(pair.command(&["undo"]), 50, 160);
        screen.answer("Type the cluster's name to continue", answer);
        let code = screen.code();
        assert_no_secret(&screen.all());
        (code, screen.all())
    };
    for no in ["", "yes"] {
        let (code, said) = asked(no);
        assert!(code == 2 && said.contains("nothing was changed"), "{said}");
    }
    assert!(pair.content() == done, "something was taken back without consent");
    let (code, said) = asked("web");
    assert!(code == 0 && said.contains("Undone."), "{said}");
    assert_eq!(hosts(), fresh);
}

#[test]
fn render_writes_no_secret_of_the_answers() {
    let folder = tempfile::tempdir().unwrap();
    let answers = "cluster: office\nnodes: [{ name: a, ssh: root@a, address: 10.0.0.1 }, { name: b, ssh: root@b, address: 10.0.0.2 }]\n\
        storage: { layout: drbd-per-vm, device: /dev/sdb }\nhypervisor: { kind: kvm }\nvms: [{ name: web }]\n\
        fencing: { method: ipmi, a: { address: c, user: u, password: MARK1 }, b: { address: d, user: u, password: MARK2 } }\n\
        alerts: { mail: me@example.org, smtp: 'smtps://me:MARK3@example.org', webhook: 'https://example.org/MARK4' }\n\
        backup: { repository: 'rest:https://example.org/', login: 'me:MARK5', password: MARK6, copy: { repository: /mnt, password: MARK7 } }\n";
    fs::write(folder.path().join("hapair.yaml"), answers).unwrap();
    duct::cmd!(env!("CARGO_BIN_EXE_hapair"), "render", "--out", "out").dir(folder.path()).stderr_null().run().unwrap();
    assert!(folder.path().join("out/a/etc/hapair/backup/wanted").exists());
    assert_eq!(duct::cmd!("grep", "-r", "MARK", "out").dir(folder.path()).unchecked().read().unwrap(), "");
}

#[test]
fn render_writes_every_file_and_asks_no_node() {
    fn files(folder: &Path, from: &Path, all: &mut Vec<(PathBuf, Vec<u8>)>) {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                files(&path, from, all);
            } else {
                all.push((path.strip_prefix(from).unwrap().to_owned(), fs::read(&path).unwrap()));
            }
        }
        all.sort();
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    let out = tempfile::tempdir().unwrap();
    let rendered = out.path().join("files");
    let output = Command::new(env!("CARGO_BIN_EXE_hapair"))
        .args(["render", "--answers"])
        .arg(root.join("examples/tutorial.yaml"))
        .arg("--out")
        .arg(&rendered)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let [mut now, mut golden] = [Vec::new(), Vec::new()];
    files(&rendered, &rendered, &mut now);
    let folder = root.join("rendered/tutorial");
    files(&folder, &folder, &mut golden);
    assert!(now == golden && !now.is_empty(), "look at `cargo test --test files render`");
}

/// Runs `render` for a `drbd-per-vm` pair with these extra lines. Returns the messages, and the rendered files' lines
/// without comments.
fn rendered_with(lines: &str) -> (String, String) {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("hapair.yaml"), include_str!("../examples/per-vm.yaml").to_owned() + lines).unwrap();
    let render = duct::cmd!(env!("CARGO_BIN_EXE_hapair"), "render", "--out", "out");
    let said = render.dir(folder.path()).stderr_to_stdout().read().unwrap();
    (said, duct::cmd!("grep", "-rIhv", "^ *#", "out").dir(folder.path()).read().unwrap())
}

/// A small pair would work without these settings, and the golden files cover neither this layout nor Windows.
#[test]
fn render_has_the_settings_that_large_servers_need() {
    let (_, files) = rendered_with(
        "  - { name: dc, os: windows, memory: 4G, disk: 64G, bridge: br0 }\nbackup: { repository: /mnt, password: 'env:A' }\n",
    );
    let settings = ["--skip-mappings", "start --no-block hapair-resync", "al-extents 6433;", "OOMPolicy=continue"];
    let timers = ["vpindex", "synic", "stimer", "ipi"].map(|name| format!("<{name} state=\"on\"/>"));
    let all = settings.into_iter().chain(timers.iter().map(String::as_str));
    assert_eq!(all.filter(|it| !files.contains(it)).collect::<Vec<_>>(), [""; 0], "these are missing");
}

#[test]
fn render_warns_of_an_sftp_port_that_would_be_a_folder() {
    let (said, _) = rendered_with("backup: { repository: 'sftp:me@example.org:2222/srv', password: 'env:A' }\n");
    assert!(said.contains("restic takes 2222 for a folder"), "{said}");
}
