//! The node's side of `vm console`, against a mock `virsh` whose domain starts, stops or restarts.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use crate::executable;

/// Each call consumes the next line of the file named after its subcommand. The console fails while the domain is
/// starting.
const VIRSH: &str = r#"#!/bin/sh
cd "${0%/*}" || exit
[ "$4" != console ] || ! grep -q 'starting up' domstate || exit 1
line=$(head -n 1 "$4") && sed -i 1d "$4"
[ "$4" != console ] || exit "$line"
echo "$line"
"#;

fn exit_code(ids: &str, states: &str, console: &str) -> i32 {
    let folder = tempfile::tempdir().unwrap();
    executable::write(&folder.path().join("virsh"), VIRSH);
    for (name, text) in [("domid", ids), ("domstate", states), ("console", console)] {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    let path = format!("{}:/usr/bin:/bin", folder.path().display());
    let script = duct::cmd!("sh", "src/command/vm/console.sh", "kvm", "web").env("PATH", path);
    script.unchecked().run().unwrap().status.code().unwrap()
}

#[test]
fn a_domain_that_is_starting_is_waited_for() {
    assert_eq!(exit_code("7\n7", "paused (starting up)\npaused (starting up)\nrunning (booted)", "0"), 0);
}

#[test]
fn the_guest_is_followed_when_its_run_has_ended() {
    for ids in ["7\n", "7\n-", "7\n8", "-\n8", "\n8"] {
        assert_eq!(exit_code(ids, "running (booted)", "0"), 75, "{ids:?}");
    }
}

#[test]
fn an_error_of_the_console_itself_is_passed_on() {
    assert_eq!(exit_code("7\n7", "running (booted)", "1"), 1);
}
