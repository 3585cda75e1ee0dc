//! The reason that Pacemaker gets when a guest can't be started, from the agents of both layouts.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use hapair::plan::template::Templates;
use serde_json::json;

use crate::executable;

const DENIED: &str =
    "Cannot access storage file '/drbd0/kvm/web/web-disk0.img' (as uid:64055, gid:64055): Permission denied";

/// Runs a script, and returns its exit code and the reason that Pacemaker would store: the last reason line, cut at 128
/// characters.
fn reason(script: &str, folder: &std::path::Path, argument: &str) -> (Option<i32>, String) {
    executable::write(&folder.join("script"), script);
    let output = duct::cmd!(folder.join("script"), argument).dir(folder).stderr_capture().unchecked().run().unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();
    let last = errors.lines().rev().find_map(|line| line.strip_prefix("ocf-exit-reason:")).unwrap_or_default();
    (output.status.code(), last.chars().take(128).collect())
}

/// Starts a VM on OCFS2, where the wrapped VirtualDomain agent prints these errors and exits with this code.
fn on_ocfs2(errors: &str, code: i32) -> (Option<i32>, String) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("errors"), errors).unwrap();
    executable::write(&folder.path().join("real"), &format!("#!/bin/sh\ncat errors >&2\nexit {code}\n"));
    let wrapper = Templates::load(None).unwrap().render("kvm/virtual-domain.tera", &json!({})).unwrap();
    reason(&wrapper.replace("/usr/lib/ocf/lib/heartbeat/VirtualDomain", "./real"), folder.path(), "start")
}

#[test]
fn with_ocfs2_a_failed_start_quotes_libvirt() {
    let own = "ocf-exit-reason:Failed to start virtual domain web.\n";
    let errors = format!("error: Failed to create domain from /drbd0/kvm/web/web.xml\nerror: {DENIED}\n\n{own}");
    assert_eq!(on_ocfs2(&errors, 1), (Some(1), format!("virsh create: {DENIED}")));
    // The agent's own reason is kept if libvirt was not called, and a successful start has no reason.
    assert_eq!(on_ocfs2("ocf-exit-reason:no configuration\n", 5), (Some(5), "no configuration".to_owned()));
    assert_eq!(on_ocfs2("error: failed to get domain 'web'\n", 0), (Some(0), String::new()));
}

#[test]
fn the_cause_survives_the_limit_of_a_reason() {
    let long = format!(
        "error: Failed to create domain\nerror: internal error: process exited: {}: Cannot allocate memory\n",
        "-object x ".repeat(30)
    );
    let xl = "Parsing config from web.cfg\nlibxl: error: libxl_dom.c:1: not enough memory\nlibxl: error: libxl_domain.c:2: Destruction failed\n";
    let cause = Templates::load(None).unwrap().render("vm/reason.tera", &json!({})).unwrap();
    let script = format!("#!/bin/sh\n{cause}\necho \"ocf-exit-reason:virsh create: $(cause \"$1\")\" >&2\n");
    for (errors, end) in [(long.as_str(), "Cannot allocate memory"), (xl, "not enough memory"), ("one\ntwo", ": two")] {
        let (_, kept) = reason(&script, tempfile::tempdir().unwrap().path(), errors);
        assert!(kept.ends_with(end), "{kept}");
    }
}
