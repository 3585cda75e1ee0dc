//! The nodes' backup program, with the real restic, and a folder in place of the node.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;

use hapair::plan::template::Templates;
use serde_json::json;

/// The second node of a pair with one mirror per VM, whose peer is down.
struct Node(tempfile::TempDir);

impl Node {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_str().unwrap();
        let values = json!({
            "cluster": "office",
            "backup": { "schedule": "daily", "at": "02:00", "keep": "--keep-last 1", "freeze": true },
            "storage": { "shared_mount": "" },
            "hypervisor": { "kind": "kvm" },
            "node": { "number": 1 },
            "peer": { "name": "node1" },
        });
        let mut program = Templates::load(None).unwrap().render("backup/program.tera", &values).unwrap();
        for path in ["/etc/hapair", "/var/lib/hapair", "/var/cache/", "/run/", "/proc/drbd"] {
            program = program.replace(path, &format!("{root}{path}"));
        }
        for path in ["etc/hapair/backup/vms", "var/lib/hapair", "proc"] {
            fs::create_dir_all(folder.path().join(path)).unwrap();
        }
        let settings = format!("RESTIC_REPOSITORY={root}/my backups\nRESTIC_PASSWORD=$(it's) \"text\"\\\n");
        let node = Self(folder);
        node.write("program", &program.replace("on_peer() { ssh", "on_peer() { false"));
        node.write("etc/hapair/backup/settings", &settings);
        node
    }

    fn write(&self, path: &str, text: &str) {
        fs::write(self.0.path().join(path), text).unwrap();
    }

    fn run(&self, words: &str) -> Result<String, String> {
        let program = self.0.path().join("program");
        let words = [program.to_str().unwrap()].into_iter().chain(words.split(' '));
        let output =
            duct::cmd("sh", words).stdin_bytes("x").stderr_to_stdout().stdout_capture().unchecked().run().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        if output.status.success() { Ok(text) } else { Err(text) }
    }
}

#[test]
fn pruning_keeps_only_whole_backups_and_leaves_other_pairs_alone() {
    let node = Node::new();
    node.run("restic init").unwrap();
    // The third was cut off: it must not push the second out.
    let snapshots = [
        "office volume 1",
        "office backup 1",
        "office volume 2",
        "office backup 2",
        "office volume 3",
        "shop volume 4",
    ];
    for snapshot in snapshots {
        let [pair, kind, run] = snapshot.split(' ').collect::<Vec<_>>()[..] else { unreachable!() };
        let tags = format!("hapair-{kind},vm=web,run={run}-7");
        node.run(&format!("restic backup -q --stdin --stdin-filename web.{kind} --host {pair} --tag {tags}")).unwrap();
    }
    node.run("prune").unwrap();
    let left = node.run("restic snapshots --json").unwrap();
    assert_eq!([1, 2, 3, 4].map(|run| left.matches(&format!("run={run}-7")).count()), [0, 2, 0, 1], "{left}");

    node.write(
        "etc/hapair/backup/settings",
        &format!("RESTIC_REPOSITORY={}/my backups\nRESTIC_PASSWORD=x\n", node.0.path().display()),
    );
    node.run("prune").unwrap_err();
    let note = fs::read_to_string(node.0.path().join("var/lib/hapair/backup-prune-failed")).unwrap();
    assert!(note.starts_with("the repository has another password; "), "{note}");
}

#[test]
fn only_a_copy_that_is_known_to_be_good_is_read() {
    let node = Node::new();
    node.write(
        "etc/hapair/backup/vms/web",
        "volume 0 /dev/hapair/vm-web 1\nvolume 1 /dev/hapair/vm-web+volume_1 1001\n",
    );
    let good = "Connected ro:Secondary/Primary ds:UpToDate/UpToDate";
    for (first, second, reads) in [
        (good, good, true),
        (good, "SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate", false),
        ("Connected ro:Primary/Secondary ds:UpToDate/UpToDate", "", false),
        (
            "Connected ro:Primary/Secondary ds:UpToDate/UpToDate",
            "SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent",
            true,
        ),
        ("WFConnection ro:Primary/Unknown ds:UpToDate/Outdated", "", true),
        ("WFConnection ro:Secondary/Unknown ds:UpToDate/DUnknown", "", false),
        ("Connected ro:Secondary/Primary ds:UpToDate/Diskless", "", true),
        ("Connected ro:Primary/Secondary ds:Diskless/UpToDate", "", false),
        // The first node does it.
        ("Connected ro:Secondary/Secondary ds:UpToDate/UpToDate", "", false),
        ("Unconfigured", "", false),
    ] {
        let second = if second.is_empty() { first } else { second };
        node.write("proc/drbd", &format!(" 1: cs:{first} C\n 2: cs:{good} C\n1001: cs:{second} C\n"));
        assert_eq!(node.run("is_reader web").is_ok(), reads, "{first}, {second}");
    }
}
