//! Renders every file for the answers in `tests/examples/`, compares the result with golden files, and runs the real
//! parsers on it.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use hapair::answers::load::Secrets;
use hapair::command::render;
use hapair::node::At;
use hapair::plan::secrets::Secrets as Keys;
use hapair::plan::variables::StableFacts;
use hapair::run::setup::{GlobalOptions, Setup};

use crate::parsers::{self, Tree};

pub(crate) const EXAMPLES: [&str; 4] = ["tutorial", "everything", "kvm", "ubuntu-7.10"];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn rendered(example: &str) -> (Setup, tempfile::TempDir) {
    let answers = root().join(format!("tests/examples/{example}.yaml"));
    let setup = Setup::load(&answers, GlobalOptions::default(), Secrets::Leave).unwrap();
    let out = tempfile::tempdir().unwrap();
    assert!(render::run(&setup, out.path()).unwrap() > 0);
    (setup, out)
}

pub(crate) fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    let mut open = vec![folder.to_owned()];
    while let Some(next) = open.pop() {
        for entry in fs::read_dir(next).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                open.push(path);
            } else {
                found.insert(path.strip_prefix(folder).unwrap().to_owned(), fs::read(&path).unwrap());
            }
        }
    }
    found
}

/// A golden file that equals an earlier one is stored as a symbolic link to it.
#[test]
fn rendered_files_are_the_golden_ones() {
    let mut stored: BTreeMap<Vec<u8>, PathBuf> = BTreeMap::new();
    for example in EXAMPLES {
        let (_, out) = rendered(example);
        let golden = root().join("tests/rendered").join(example);
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            let _ = fs::remove_dir_all(&golden);
            for (path, bytes) in files(out.path()) {
                let file = golden.join(&path);
                fs::create_dir_all(file.parent().unwrap()).unwrap();
                if let Some(first) = stored.get(&bytes) {
                    let up = "../".repeat(path.components().count());
                    std::os::unix::fs::symlink(Path::new(&up).join(first), file).unwrap();
                } else {
                    fs::write(file, &bytes).unwrap();
                    stored.insert(bytes, Path::new(example).join(path));
                }
            }
        }
        let (now, then) = (files(out.path()), files(&golden));
        assert_eq!(now.keys().collect::<Vec<_>>(), then.keys().collect::<Vec<_>>(), "{example}: other files");
        for (path, bytes) in now {
            let then = String::from_utf8_lossy(&then[&path]).into_owned();
            assert_eq!(String::from_utf8_lossy(&bytes), then, "{example}: {}", path.display());
        }
    }
}

/// xl, libvirt and external/ssh call ssh without a port.
#[test]
fn the_port_of_the_peers_sshd_is_told_to_root() {
    const CONFIG: &str = "/etc/ssh/ssh_config.d/hapair.conf";
    let answers = root().join("tests/examples/tutorial.yaml");
    let setup = Setup::load(&answers, GlobalOptions::default(), Secrets::Leave).unwrap();
    let (platform, mut found) = setup.offline().unwrap();
    let files = |found: &StableFacts| {
        let plan = setup.plan(&platform, found, &Keys::placeholders()).unwrap();
        At::BOTH.map(|at| plan.files(at).into_iter().find(|file| file.path == CONFIG).map(|file| file.content))
    };
    assert_eq!(files(&found), [None, None]);
    found.ssh_ports = [None, Some(2222)];
    let text = String::from_utf8(files(&found)[0].clone().unwrap()).unwrap();
    assert!(text.contains("\nHost node2 10.0.0.2\n    Port 2222\n"), "{text}");
}

/// DRBD accepts a rate of at most 4194304k, however fast the link is.
#[test]
fn a_fast_link_gives_a_rate_that_drbd_takes() {
    let answers = root().join("tests/examples/tutorial.yaml");
    let setup = Setup::load(&answers, GlobalOptions::default(), Secrets::Leave).unwrap();
    let (platform, mut found) = setup.offline().unwrap();
    for (gigabits, most, least) in [(10, 1_220_703, 366_210), (40, 4_194_304, 1_464_843), (400, 4_194_304, 4_194_304)] {
        found.link_bytes_per_second = gigabits * 125_000_000;
        let plan = setup.plan(&platform, &found, &Keys::placeholders()).unwrap();
        let texts = plan.files(At::First).into_iter().map(|file| String::from_utf8_lossy(&file.content).into_owned());
        let text: String = texts.collect();
        let rates = format!("c-max-rate {most}k;\n        c-min-rate {least}k;");
        assert!(text.contains(&rates), "{gigabits} Gbit/s: no {rates}");
    }
}

#[test]
fn drbdadm_reads_the_resource_as_each_node() {
    let tree = Tree::get();
    for (example, module) in [("tutorial", "8.4.11"), ("everything", "8.4.11"), ("ubuntu-7.10", "8.3.11")] {
        let (setup, out) = rendered(example);
        for node in &setup.answers.nodes {
            let files = out.path().join(&node.name);
            let config = if files.join("etc/drbd.conf").exists() {
                "/files/etc/drbd.conf".to_owned()
            } else {
                // Include the files the way Debian's /etc/drbd.conf does.
                fs::write(
                    files.join("drbd.conf"),
                    "include \"/files/etc/drbd.d/global_common.conf\";\ninclude \"/files/etc/drbd.d/*.res\";\n",
                )
                .unwrap();
                "/files/drbd.conf".to_owned()
            };
            // Use a dry run of `up` under the node's own name, because `dump` accepts a resource that is not for this
            // host.
            let (code, said) = tree.run(
                &files,
                &node.name,
                &[node.address.to_string()],
                &format!(
                    "DRBD_DRIVER_VERSION_OVERRIDE={module} drbdadm -c {config} -d up {}",
                    setup.answers.storage.resource
                ),
            );
            assert_eq!(code, 0, "{example}, {}: {said}", node.name);
            assert!(said.contains(&node.device), "{example}, {}: {said}", node.name);
            assert!(said.contains("allow-two-primaries"), "{example}, {}: {said}", node.name);
        }
    }
}

#[test]
fn corosync_reads_its_configuration() {
    let tree = Tree::get();
    for example in ["tutorial", "everything"] {
        let (setup, out) = rendered(example);
        for node in &setup.answers.nodes {
            let files = out.path().join(&node.name);
            let addresses: Vec<String> = [Some(node.address), node.second_address]
                .into_iter()
                .flatten()
                .map(|address| address.to_string())
                .collect();
            let run = |key: &str| {
                let line =
                    format!("cp {key} /etc/corosync/authkey && corosync -t -c /files/etc/corosync/corosync.conf");
                tree.run(&files, &node.name, &addresses, &line)
            };
            // The rendered placeholder for the key is public, so Corosync must refuse to start with it.
            let (code, said) = run("/files/etc/corosync/authkey");
            assert!(code != 0 && said.contains("Could only read"), "{example}, {}: {said}", node.name);
            fs::write(files.join("key"), [7; 256]).unwrap();
            let (code, said) = run("/files/key");
            assert_eq!(code, 0, "{example}, {}: {said}", node.name);
        }
    }
}

#[test]
fn o2cb_reads_the_cluster() {
    let tree = Tree::get();
    for example in EXAMPLES {
        let (setup, out) = rendered(example);
        let files = out.path().join(&setup.answers.nodes[0].name);
        let text = fs::read_to_string(files.join("etc/ocfs2/cluster.conf")).unwrap();
        // As Jukka's comment on the tutorial points out, an attribute is only recognised after a tab.
        let odd =
            |line: &&str| !line.is_empty() && !line.starts_with('\t') && !line.ends_with(':') && !line.starts_with('#');
        assert_eq!(text.lines().find(odd), None);
        let (code, said) =
            tree.run(&files, "any", &[], "o2cb --config-file=/files/etc/ocfs2/cluster.conf list-nodes ocfs2");
        assert_eq!(code, 0, "{example}: {said}");
        for node in &setup.answers.nodes {
            assert!(said.contains(&node.name), "{example}: {said}");
        }
    }
}

#[test]
fn shells_read_the_scripts() {
    for example in EXAMPLES {
        let (_, out) = rendered(example);
        let mut count = 0;
        for (path, bytes) in files(out.path()) {
            if bytes.starts_with(b"#!/bin/sh") {
                count += 1;
                for shell in ["dash", "bash"] {
                    let (code, said) = parsers::command(shell, &["-n", out.path().join(&path).to_str().unwrap()]);
                    assert_eq!(code, 0, "{example}: {shell}: {}: {said}", path.display());
                }
            }
        }
        assert!(count > 0 || example != "ubuntu-7.10", "{example}: no script at all");
    }
}

#[test]
fn no_drbd_policy_discards_what_a_node_has_written() {
    for example in EXAMPLES {
        let (_, out) = rendered(example);
        let texts: Vec<_> = files(out.path()).into_values().filter_map(|bytes| String::from_utf8(bytes).ok()).collect();
        let policies: Vec<_> = texts
            .iter()
            .flat_map(|text| text.lines())
            .filter_map(|line| line.trim().strip_prefix("after-sb-"))
            .collect();
        let safe = ["0pri discard-zero-changes;", "1pri consensus;", "2pri disconnect;"];
        assert!(!policies.is_empty() && policies.iter().all(|policy| safe.contains(policy)), "{example}: {policies:?}");
    }
}
