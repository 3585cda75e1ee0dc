//! Runs a shell as root in its own namespace, where a test's folders replace a node's folders.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::ffi::OsStr;
use std::io::Write as _;
use std::process::{Command, Output, Stdio};

use hapair::node::Cmd;

/// Runs a node's command after the script `prepare`, which sets up the mounts. `prepare` gets `arguments` as `$1` and
/// so on, and must not shift them.
pub(crate) fn run(prepare: &str, arguments: &[&OsStr], cmd: &Cmd) -> Output {
    let mut child = Command::new("unshare")
        .args(["-r", "-m", "sh", "-c", &format!("{prepare}\nshift {}\nexec \"$@\"", arguments.len()), "sh"])
        .args(arguments)
        .args(&cmd.argv)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("this test needs unshare and user namespaces, as the rehearsal does");
    // A script that exits early may not have read its input.
    let _ = child.stdin.take().unwrap().write_all(&cmd.stdin);
    child.wait_with_output().unwrap()
}
