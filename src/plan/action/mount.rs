//! A mounted file system.

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::command::{Command, script};
use super::undoing::UndoContext;
use crate::node::{At, Cmd};
use crate::pair::cluster::MANAGED;
use crate::plan::action::{Act, ProbeOutputs, Settle, State, WriteCommand};

/// Ensures that the file system is mounted from the right device, whether by hapair, the cluster or a boot script.
/// Nothing is written to /etc/fstab: at boot the cluster or the boot script mounts the file system, after DRBD is
/// Primary.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mount {
    pub device: String,
    /// The mount point.
    pub path: String,
    pub fstype: String,
    /// Options, separated by commas.
    #[serde(default)]
    pub options: String,
    /// The id of the Pacemaker resource that mounts the file system, once that resource is in the CIB.
    #[serde(default)]
    pub managed: String,
}

const READ: &str = r#"
grep -F " $2 " /proc/mounts | while read -r what _ type options _; do
	# The same device by another name.
	[ "$what" -ef "$1" ] && what=$1
	printf 'mounted=%s %s %s\n' "$what" "$type" "$options"
done
[ -b "$1" ] && echo block=yes
[ -d "$2" ] && for entry in "$2"/* "$2"/.[!.]*; do
	[ -e "$entry" ] && { printf 'entry=%s\n' "$entry"; break; }
done
[ -e "$2" ] && [ ! -d "$2" ] && echo path=other
exit 0
"#;

const MOUNT: &str = r#"
# $1 device, $2 path, $3 type, $4 options, $5 id of Pacemaker's resource
[ -n "$5" ] && managed "$5" && exit 0
mkdir -p "$2" || exit 1
while read -r what where _; do
	[ "$where" = "$2" ] && { echo "$what was mounted on $2 meanwhile" >&2; exit 1; }
done </proc/mounts
# Two Primaries that don't see each other would write conflicting data to one file system.
case $1 in
/dev/drbd[0-9]*)
	while read -r minor cs _ ds _; do
		[ "$minor" = "${1#/dev/drbd}:" ] || continue
		case $cs/$ds in
		cs:Connected/ds:UpToDate/UpToDate) ;;
		*) echo "DRBD is $cs $ds: it must be connected and UpToDate on both sides before $1 is mounted" >&2; exit 1 ;;
		esac
	done </proc/drbd
	;;
esac
# The peer may have written the file system through DRBD while something here (udev) held the device open: then old data
# is still in this node's cache, and mount would find no superblock.
blockdev --flushbufs "$1"
exec mount -t "$3" ${4:+-o "$4"} "$1" "$2"
"#;

impl Mount {
    /// The options that are missing, except those that the kernel never shows: `defaults` and those with `_` are for user space.
    fn missing(&self, shown: &str) -> Vec<&str> {
        let shown: Vec<&str> = shown.split(',').collect();
        self.options
            .split(',')
            .map(str::trim)
            .filter(|o| !o.is_empty() && !o.starts_with('_') && *o != "defaults" && !shown.contains(o))
            .collect()
    }
}

/// Device, type and options of the last mount, which hides the ones before it.
fn mounted(text: &str) -> Option<(&str, &str, &str)> {
    let (device, rest) = text.lines().filter_map(|line| line.strip_prefix("mounted=")).next_back()?.split_once(' ')?;
    let (fstype, options) = rest.split_once(' ')?;
    Some((device, fstype, options))
}

impl Act for Mount {
    fn title(&self) -> String {
        format!("mount {} on {}", self.device, self.path)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read_sh(READ, [self.device.clone(), self.path.clone()])]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let text = seen.only(at).text();
        let value = |key: &str| text.lines().find_map(|l| l.strip_prefix(key));
        if let Some((what, fstype, options)) = mounted(&text) {
            if what != self.device || fstype != self.fstype {
                return State::preflight(
                    format!("{what} ({fstype}) is mounted on {}, not {} ({})", self.path, self.device, self.fstype),
                    "unmount it, or choose another `mount` under `storage`",
                );
            }
            let missing = self.missing(options);
            return if missing.is_empty() {
                State::Satisfied
            } else {
                State::drift(format!("remount {} with {}", self.path, missing.join(",")))
            };
        }
        if value("path=").is_some() {
            return State::preflight(
                format!("{} is not a directory", self.path),
                "move it away, or choose another `mount` under `storage`",
            );
        }
        if let Some(entry) = value("entry=") {
            return State::preflight(
                format!("{} is not empty ({entry} is there): the mount would hide its content", self.path),
                "move that away, or choose another `mount` under `storage`",
            );
        }
        if value("block=").is_none() {
            return State::Unknown(format!("{} does not exist yet", self.device));
        }
        State::drift(format!("mount {} on {}", self.device, self.path))
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        const NONE: &str = r#"! grep -qF " $1 $2 " /proc/mounts"#;
        vec![script(format!("unmount {}", self.path), r#"umount "$1""#, NONE, [&self.path, &self.fstype])]
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let text = seen.only(at).text();
        if let Some((_, _, options)) = mounted(&text) {
            let options = format!("remount,{}", self.missing(options).join(","));
            return Ok(vec![WriteCommand::new(at, Cmd::write(["mount", "-o", &options, &self.path]))]);
        }
        let args = [&self.device, &self.path, &self.fstype, &self.options, &self.managed].map(Clone::clone);
        Ok(vec![WriteCommand::new(
            at,
            Cmd::write_sh(&format!("{MANAGED}{MOUNT}"), args).timeout(Duration::from_secs(300)),
        )])
    }

    /// A mount by hapair takes effect at once, but Pacemaker mounts only once the pair is up.
    fn settle(&self) -> Option<Settle> {
        (!self.managed.is_empty()).then(|| {
            Settle::within(
                600,
                format!("{} to be mounted on {}", self.device, self.path),
                format!("grep -q ' {} ' /proc/mounts", self.path),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::scripted::succeeds;

    fn with<T>(text: &str, f: impl FnOnce(&Mount, &ProbeOutputs<'_>) -> T) -> T {
        let mount = Mount {
            device: "/dev/drbd0".into(),
            path: "/drbd0".into(),
            fstype: "ocfs2".into(),
            options: "noatime,_netdev".into(),
            managed: String::new(),
        };
        f(&mount, &ProbeOutputs { outputs: [&[succeeds(text)], &[]], ..ProbeOutputs::NOTHING })
    }

    fn judge(text: &str) -> State {
        with(text, |mount, seen| mount.evaluate(At::First, seen))
    }

    #[test]
    fn a_missing_option_is_added_without_an_interruption() {
        let orders = with("mounted=/dev/drbd0 ocfs2 rw,relatime\n", |mount, seen| mount.writes(At::First, seen));
        assert_eq!(orders.expect("orders")[0].cmd, Cmd::write(["mount", "-o", "remount,noatime", "/drbd0"]));
    }

    #[test]
    fn it_does_not_matter_who_mounted_it() {
        let options = "rw,noatime,_netdev,heartbeat=local,nointr,data=ordered,errors=remount-ro,atime_quantum=60,cluster_stack=o2cb,coherency=full,user_xattr,acl";
        assert_eq!(judge(&format!("mounted=/dev/drbd0 ocfs2 {options}\nblock=yes\n")), State::Satisfied);
        assert!(
            matches!(judge("mounted=/dev/drbd0 ocfs2 rw,relatime\n"), State::Drift(c) if c.summary.contains("remount /drbd0 with noatime"))
        );
        assert!(matches!(judge("mounted=/dev/sdb1 ext4 rw\n"), State::Refused(_)));
    }

    #[test]
    fn not_mounted() {
        assert!(matches!(judge("device=/dev/drbd0\nblock=yes\n"), State::Drift(_)));
        assert!(matches!(judge("device=/dev/drbd0\n"), State::Unknown(_)));
        assert!(matches!(judge("device=/dev/drbd0\nblock=yes\nentry=/drbd0/file\n"), State::Refused(_)));
    }
}
