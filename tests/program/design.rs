//! Tests answers that omit the layout or the hypervisor. `step hosts` stands in for an install, because it writes the
//! same records.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;

use hapair::run::config::revision::{Content, Revision};

use crate::config::{Workstation, host, revisions};
use crate::pair::Pair;

const NAMED: &str = ", layout: ocfs2 }\nhypervisor: { kind: xen }";

/// A workstation with an empty state folder, whose answers have the design replaced by `instead`.
fn workstation<'a>(pair: &'a Pair, name: &str, instead: &str) -> Workstation<'a> {
    let new = Workstation::new(pair, name);
    new.edit(NAMED, instead);
    new
}

/// Infers the design from the packages and files in the plan that a command prints.
#[track_caller]
fn planned(desk: &Workstation<'_>, command: &str) -> (&'static str, &'static str) {
    let plan = desk.expect_output(command, 0, &[]);
    let layout = if plan.contains("/etc/ocfs2/cluster.conf") { "ocfs2" } else { "drbd-per-vm" };
    (layout, if plan.contains("xen-system-amd64") { "xen" } else { "kvm" })
}

/// Rewrites the nodes' records and the state folder as release 0.3.0 wrote them, without any mention of the design.
fn as_released(pair: &Pair, desk: &Workstation<'_>) {
    let content: Content = serde_json::from_slice(&fs::read(&revisions(pair, 1)[0]).unwrap()).unwrap();
    let answers = fs::read_to_string(desk.folder.join("hapair.yaml")).unwrap();
    let revision = Revision::new(Content { design: None, answers, ..content }).unwrap();
    for node in [1, 2] {
        let file = revisions(pair, node).remove(0);
        fs::remove_file(&file).unwrap();
        let line = serde_json::to_string(&revision.content).unwrap();
        fs::write(file.with_file_name(format!("{}.json", revision.name)), line).unwrap();
        let record = pair.root(node).join("var/lib/hapair/record");
        let text = fs::read_to_string(&record).unwrap();
        fs::write(record, text.split_once("layout=").unwrap().0).unwrap();
    }
    let file = desk.folder.join("state/web/install.json");
    let mut install: serde_json::Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    install.as_object_mut().unwrap().remove("design");
    fs::write(file, install.to_string()).unwrap();
}

fn remove_revisions(pair: &Pair) {
    for node in [1, 2] {
        fs::remove_dir_all(pair.root(node).join("etc/hapair/config")).unwrap();
    }
}

#[test]
fn a_new_pair_gets_the_recommended_design_and_keeps_it() {
    let pair = Pair::new();
    let of_ocfs2 = workstation(&pair, "of-ocfs2", ", mount: /data }");
    for command in ["check", "install", "plan --offline"] {
        of_ocfs2.expect_output(command, 3, &["hapair.yaml:5:", "Add `layout: ocfs2` under `storage`"]);
    }
    let desk = workstation(&pair, "desk", " }");
    assert_eq!(planned(&desk, "plan"), ("drbd-per-vm", "kvm"));
    desk.install();
    assert_eq!(planned(&desk, "plan --offline"), ("drbd-per-vm", "kvm"));
    let laptop = workstation(&pair, "laptop", " }");
    assert_eq!(planned(&laptop, &format!("plan {}", host(&pair, 2))), ("drbd-per-vm", "kvm"));
    // The install was killed before it had stored its first revision.
    remove_revisions(&pair);
    assert_eq!(planned(&laptop, "plan"), ("drbd-per-vm", "kvm"));
}

#[test]
fn a_pair_of_an_earlier_release_stays_xen_on_ocfs2() {
    let pair = Pair::new();
    let desk = Workstation::new(&pair, "desk");
    desk.install();
    desk.edit(NAMED, ", mount: /data }");
    as_released(&pair, &desk);
    let laptop = workstation(&pair, "laptop", ", mount: /data }");
    assert_eq!(planned(&desk, "plan --offline"), ("ocfs2", "xen"));
    assert_eq!(planned(&laptop, "plan"), ("ocfs2", "xen"));
    assert_eq!(planned(&laptop, &format!("plan {}", host(&pair, 1))), ("ocfs2", "xen"));
    laptop.expect_output("config history", 0, &["revision 1"]);
    laptop.expect_output("plan --format sh", 0, &["mkfs.ocfs2"]);

    // Releases before 0.2.0 kept no revisions. The second node has lost its record as well.
    remove_revisions(&pair);
    fs::remove_file(pair.root(2).join("var/lib/hapair/record")).unwrap();
    let third = workstation(&pair, "third", " }");
    assert_eq!(planned(&third, "plan"), ("ocfs2", "xen"));
    third.install();
    assert_eq!(planned(&third, &format!("plan {}", host(&pair, 2))), ("ocfs2", "xen"));
}

#[test]
fn a_line_that_is_deleted_changes_no_installed_pair() {
    let pair = Pair::new();
    let desk = workstation(&pair, "desk", ", layout: ocfs2 }\nhypervisor: { kind: kvm }");
    desk.install();
    desk.edit(", layout: ocfs2", "");
    as_released(&pair, &desk);
    assert_eq!(planned(&desk, "plan"), ("ocfs2", "kvm"));
    desk.edit("hypervisor: { kind: kvm }\n", "");
    desk.install();
    for command in ["plan".to_owned(), "plan --offline".to_owned(), format!("plan {}", host(&pair, 1))] {
        assert_eq!(planned(&desk, &command), ("ocfs2", "kvm"), "{command}");
    }
}

#[test]
fn nodes_without_a_record_may_still_be_bound_to_ocfs2() {
    let pair = Pair::new();
    let desk = workstation(&pair, "desk", " }");
    for (files, expected) in [
        (&[("var/lib/hapair/ocfs2-r0.made", "")][..], ("ocfs2", "kvm")),
        (&[("etc/corosync/corosync.conf", "# Made by hapair"), ("etc/ocfs2/cluster.conf", "")], ("ocfs2", "kvm")),
        (&[("etc/lsb-release", "DISTRIB_RELEASE=7.10\n")], ("ocfs2", "xen")),
    ] {
        for (name, text) in files {
            fs::create_dir_all(pair.root(1).join(name).parent().unwrap()).unwrap();
            fs::write(pair.root(1).join(name), text).unwrap();
        }
        assert_eq!(planned(&desk, "plan"), expected, "{files:?}");
        for (name, _) in files {
            fs::remove_file(pair.root(1).join(name)).unwrap();
        }
    }
}
