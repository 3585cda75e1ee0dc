//! Tests the scripts that put the cluster on hold, release it and remove its objects, with mocks of Pacemaker's tools.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_types)]

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use hapair::pair::cluster::MANAGED;

use crate::executable;

const TAKEOVER: &str = include_str!("../../src/plan/action/cib/takeover.sh");
const TAKE_OUT: &str = include_str!("../../src/plan/action/cib/undo.sh");

/// A folder with programs of these names, each a script; they are found before the system's own.
fn programs(of: &[(&str, &str)]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, script) in of {
        executable::write(&folder.path().join(name), &format!("#!/bin/sh\n{script}\n"));
    }
    folder
}

fn sh(folder: &Path, script: &str, args: &[&str]) -> Output {
    Command::new("sh")
        .args(["-c", script, "sh"])
        .args(args)
        .env("PATH", format!("{}:/usr/bin:/bin", folder.display()))
        .env("D", folder)
        .output()
        .unwrap()
}

fn kept(folder: &Path, name: &str) -> String {
    fs::read_to_string(folder.join(name)).unwrap_or_default()
}

#[test]
fn what_hapair_holds_back_is_not_left_to_the_cluster() {
    let folder = programs(&[("pidof", "exit 0")]);
    let cib = folder.path().join("cib.xml");
    let script =
        format!("{MANAGED}\nmanaged drbd-r0-clone").replace("/var/lib/pacemaker/cib/cib.xml", cib.to_str().unwrap());
    let managed = || sh(folder.path(), &script, &[]).status.code();
    assert_eq!(managed(), Some(1), "no CIB");
    fs::write(&cib, "<clone id=\"another\"/>").unwrap();
    assert_eq!(managed(), Some(1), "not in the CIB");
    fs::write(&cib, "<clone id=\"drbd-r0-clone\"/>").unwrap();
    assert_eq!(managed(), Some(0), "Pacemaker's");
    // After a power failure while the cluster is on hold, waiting for the cluster to act would never end.
    fs::write(&cib, "<cluster_property_set id=\"hapair-takeover\"/><clone id=\"drbd-r0-clone\"/>").unwrap();
    assert_eq!(managed(), Some(1), "held back");
}

#[test]
fn a_takeover_that_goes_on_lets_the_cluster_look_anew_first() {
    let folder = programs(&[
        // The first time the cluster does not answer.
        (
            "crm_resource",
            "case $1 in --refresh) echo >>$D/refresh; [ \"$(wc -l <$D/refresh)\" -gt 1 ] || exit 1 ;; *) : ;; esac",
        ),
        ("cibadmin", "[ \"$1\" != -Q ] || { cat $D/refresh >>$D/asked 2>/dev/null; echo '<cib/>'; }"),
        ("crm_simulate", ":"),
    ]);
    let first = sh(folder.path(), TAKEOVER, &["20", ""]);
    assert!(first.status.success() && kept(folder.path(), "refresh").is_empty());
    let again = sh(folder.path(), TAKEOVER, &["20", "again"]);
    assert!(again.status.success(), "{again:?}");
    assert_eq!(kept(folder.path(), "refresh").len(), 2);
    // The cluster's state was evaluated only after the refresh had succeeded.
    assert_eq!(kept(folder.path(), "asked").len(), 2);
}

#[test]
fn a_vm_that_does_not_stop_stays_in_the_cib() {
    let cib = "<primitive id=\"fence-node1\" class=\"stonith\"/><primitive id=\"vm01\" class=\"ocf\"/><rsc_location id=\"l\"/>";
    let tools = |running: &str| {
        programs(&[
            (
                "cibadmin",
                // A manual move of vm01 has left a constraint.
                &format!(
                    "case \"$*\" in -Q*rsc=?vm01*) : ;; -Q*constraints*) exit 1 ;; -Q*) echo '{}' ;; *) echo \"$*\" >>$D/deleted ;; esac",
                    cib.replace("><", ">\n<")
                ),
            ),
            (
                "crm_resource",
                &format!(
                    "case $* in *--locate*) case $* in {running}) echo \"resource X is running on: node1\" ;; esac ;; esac"
                ),
            ),
        ])
    };
    let args = ["5", "rsc_location", "l", "primitive", "vm01", "primitive", "fence-node1"];
    // In maintenance mode nothing stops.
    let folder = tools("*");
    let output = sh(folder.path(), TAKE_OUT, &args);
    let words = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(!output.status.success() && words.contains("vm01 still runs") && words.contains("maintenance"), "{words}");
    assert_eq!(kept(folder.path(), "deleted"), "");
    // A running fencing device does not block the removal.
    let folder = tools("*fence-node1*");
    assert!(sh(folder.path(), TAKE_OUT, &args).status.success());
    let deleted = kept(folder.path(), "deleted");
    let constraints = deleted.lines().position(|line| line.starts_with("--delete-all") && line.contains("vm01"));
    assert_eq!((deleted.lines().count(), constraints), (4, Some(1)), "{deleted}");
}
