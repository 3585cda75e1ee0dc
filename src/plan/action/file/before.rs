//! Restores what was at a path before hapair wrote there, and detects whether somebody has changed the file since.

use super::backup_name;
use crate::node::Cmd;
use crate::plan::action::command::{Command, script};

const PUT_BACK: &str = include_str!("put_back.sh");
/// Succeeds if there is nothing to restore.
const IS_BACK: &str = include_str!("is_back.sh");

/// Restores what was at a path, or removes what hapair created there.
pub fn restore_original(path: &str) -> Command {
    let key = backup_name(path);
    script(format!("restore what was at {path} before, or remove the file"), PUT_BACK, IS_BACK, [path, &key])
}

/// Restores what was at a path on the shared mount `guard`. Files that hapair newly created there stay, like the VMs'
/// disks. Runs on both nodes: the node that wrote the file has the backup, and the other node has nothing to do.
pub fn restore_shared_original(path: &str, guard: &str) -> Command {
    let key = backup_name(path);
    script(format!("restore what was at {path} before"), PUT_BACK, IS_BACK, [path, &key, guard])
}

/// Exit code of [`changed_since`]: the file system is not mounted, so what was at the path can't be restored.
pub const NOT_MOUNTED: i32 = 3;

/// A read that succeeds (exit code 0) if hapair wrote this path and somebody has changed it since. `guard` is the mount point
/// of the shared file system that the path is on, or empty.
pub fn changed_since(path: &str, guard: &str) -> Cmd {
    const CHANGED: &str = r#"kept=/var/lib/hapair
[ -e "$kept/backup/$2" ] || [ -L "$kept/backup/$2" ] || [ -e "$kept/absent/$2" ] || exit 1
[ -z "$3" ] || grep -qF " $3 ocfs2 " /proc/mounts || exit 3
"#;
    let key = backup_name(path);
    Cmd::read_sh(&format!("{CHANGED}{IS_BACK}"), [path, &key, guard])
}
