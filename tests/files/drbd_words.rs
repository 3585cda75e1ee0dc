//! Checks names and paths in DRBD's files against the real drbdadm of each release series: exactly the words that
//! drbdadm would misread are quoted.
#![allow(clippy::unwrap_used)]

use std::fmt::Write as _;
use std::fs;

use hapair::answers::load::Secrets;
use hapair::command::render;
use hapair::pair::drbd::word::{keywords, quote_if_needed};
use hapair::run::setup::{GlobalOptions, Setup};

use crate::parsers::Tree;

/// For each dialect: the parsers that may read it, the text after `device`, and the text inside each `on` section.
const READERS: [(&str, &[&str], &str, [&str; 2]); 3] = [
    ("8.0", &["/usr/lib/drbd/drbdadm-83"], "", ["", ""]),
    ("8.4", &["/usr/lib/drbd/drbdadm-84", "drbdadm"], "minor 0", ["", ""]),
    ("9", &["drbdadm"], "minor 0", ["node-id 0;", "node-id 1;"]),
];

/// Keywords that only versions newer than the test's Debian release know.
const LATER: [&str; 2] = ["outside-address", "tiebreaker"];

fn file(resource: &str, host: &str, disk: &str, minor: &str, [own, peer]: [&str; 2]) -> String {
    format!(
        "resource {resource} {{ protocol C;\n\
         on {host} {{ device /dev/drbd0 {minor}; disk {disk}; address 10.0.0.1:7788; meta-disk internal; {own} }}\n\
         on other {{ device /dev/drbd0 {minor}; disk /dev/sda3; address 10.0.0.2:7788; meta-disk internal; {peer} }}\n}}\n"
    )
}

#[test]
fn drbdadm_takes_every_word_as_a_name() {
    let names = ["r0", "a-b", "1-2", "10m", "123456789", "0a", "01", "1", "12345678", "10s"];
    let disks = ["/dev/sda3", "/dev/disk/by-id/md-name-node1:0", "/dev/mapper/a+b=c@d"];
    for (dialect, readers, minor, numbers) in READERS {
        let out = tempfile::tempdir().unwrap();
        // For each numbered file: whether every parser must accept it, and a description of the case.
        let mut tried: Vec<(bool, String)> = Vec::new();
        let mut add = |own: &str, text: String, taken: bool, why: String| {
            fs::write(out.path().join(tried.len().to_string()), text).unwrap();
            fs::write(out.path().join(format!("{}.own", tried.len())), own).unwrap();
            tried.push((taken, why));
        };
        let known: Vec<&str> = keywords(dialect).iter().flat_map(|list| list.split_whitespace()).collect();
        for name in names.into_iter().chain(known) {
            let safe = quote_if_needed(name, dialect);
            add("me", file(&safe, "me", "/dev/sda3", minor, numbers), true, format!("resource {safe}"));
            add(name, file("r0", &safe, "/dev/sda3", minor, numbers), true, format!("on {safe}"));
            if safe != name && !LATER.contains(&name) {
                add("me", file(name, "me", "/dev/sda3", minor, numbers), false, format!("resource {name}"));
            }
        }
        for disk in disks {
            let safe = quote_if_needed(disk, dialect);
            add("me", file("r0", "me", &safe, minor, numbers), true, format!("disk {safe}"));
            if safe != disk {
                add("me", file("r0", "me", disk, minor, numbers), false, format!("disk {disk}"));
            }
        }
        let mut line = String::new();
        for (number, _) in tried.iter().enumerate() {
            let _ = write!(line, "{number} ");
        }
        // Prints the numbers of the files that a parser rejects.
        let line = format!(
            "for file in {line}; do for reader in {}; do __DRBD_NODE__=$(cat /files/$file.own) $reader -c /files/$file dump >/dev/null 2>&1 || \
             {{ echo \"refused $file\"; break; }}; done; done",
            readers.join(" ")
        );
        let (code, said) = Tree::get().run(out.path(), "me", &["10.0.0.1".to_owned()], &line);
        assert_eq!(code, 0, "{said}");
        let refused: Vec<usize> = said.lines().filter_map(|line| line.strip_prefix("refused ")?.parse().ok()).collect();
        for (number, (taken, why)) in tried.iter().enumerate() {
            assert_eq!(!refused.contains(&number), *taken, "{dialect}: {why}");
        }
    }
}

#[test]
fn a_pair_of_keywords_is_read_as_each_node() {
    const ANSWERS: &str = "\
cluster: p
platform: debian-12
nodes:
  - { name: host, ssh: root@192.0.2.1, address: 10.0.0.1, device: '/dev/disk/by-id/md-name-node1:0' }
  - { name: 02, ssh: root@192.0.2.2, address: 10.0.0.2, device: /dev/mapper/vg-a+b }
storage: { resource: disk, layout: ocfs2 }
hypervisor: { kind: xen }
fencing: { method: ssh, accept_unsafe: ssh }
";
    let out = tempfile::tempdir().unwrap();
    let answers = out.path().join("answers.yaml");
    fs::write(&answers, ANSWERS).unwrap();
    let setup = Setup::load(&answers, GlobalOptions::default(), Secrets::Leave).unwrap();
    render::run(&setup, out.path()).unwrap();
    for node in &setup.answers.nodes {
        let line = "echo 'include \"/files/etc/drbd.d/*.res\";' >/tmp/drbd.conf && \
                    DRBD_DRIVER_VERSION_OVERRIDE=8.4.11 drbdadm -c /tmp/drbd.conf -d up disk";
        let (code, said) = Tree::get().run(&out.path().join(&node.name), &node.name, &[node.address.to_string()], line);
        assert_eq!(code, 0, "{}: {said}", node.name);
        assert!(said.contains(&node.device), "{}: {said}", node.name);
    }
}
