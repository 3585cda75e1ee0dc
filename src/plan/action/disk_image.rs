//! A VM's disk image on the shared mount: created once, by the first node, and never overwritten.

pub(super) mod format;

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::given::number;
use super::shared_file::{mounted, not_mounted};
use super::{Act, ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd};
use crate::pair::image;

/// `$1` path, `$2` size in MiB, `$3` the mount point that must be mounted, `$4` source (or empty).
const MAKE: &str = r#"
set -eu
path=$1 mib=$2 guard=$3 source=$4
# truncate came with coreutils 7.0.
grow() { truncate -s "${mib}M" "$new" 2>/dev/null || dd if=/dev/null of="$new" bs=1M seek="$mib" count=0 2>/dev/null; }
grep -qF " $guard ocfs2 " /proc/mounts || { echo "$guard is not mounted: $path was not created" >&2; exit 1; }
# An existing image holds the guest's data: it is left alone.
[ ! -e "$path" ] || exit 0
mkdir -p "$(dirname "$path")"
# Nobody else may read a guest's data, not even while it is being copied.
umask 077
new=$path.hapair-new
trap 'rm -f "$new"' EXIT
rm -f "$new"
if [ -n "$source" ]; then
    cp --sparse=always -- "$source" "$new"
    # Grown to the requested size, never truncated.
    [ "$(stat -c %s "$new")" -ge $((mib * 1048576)) ] || grow
else
    grow
fi
chmod 600 "$new"
sync "$new"
# Creating a link fails if the path exists; a rename would overwrite it.
ln "$new" "$path" 2>/dev/null || [ -e "$path" ] || mv -n "$new" "$path"
sync "$(dirname "$path")"
"#;

/// `$1` path. Prints a line `image KIND`, or nothing if the image does not exist.
const READ: &str = r#"stat -c 'image %F' -- "$1" 2>/dev/null; exit 0"#;

/// A disk image.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskImage {
    pub path: String,
    /// Size in MiB. A copied image is grown to this size, never truncated.
    #[serde(deserialize_with = "number")]
    pub mib: u64,
    /// An image on the first node to start from; empty for a blank disk.
    #[serde(default)]
    pub source: String,
    /// Mount point that must be mounted.
    pub guard: String,
}

impl Act for DiskImage {
    fn title(&self) -> String {
        if self.source.is_empty() {
            format!("create the disk image {}", self.path)
        } else {
            format!("copy {} to {}", self.source, self.path)
        }
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        let mut reads = vec![mounted(&self.guard), Cmd::read_sh(READ, [self.path.as_str()])];
        if at == At::First && !self.source.is_empty() {
            reads.push(Cmd::read_sh(image::READ, [self.source.as_str()]));
        }
        reads
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [mount, image, source] = seen.of_both();
        let there = |at: At| image[at].line().strip_prefix("image ").map(str::to_owned);
        let mounted = not_mounted(mount, &self.guard);
        if mounted.is_none() {
            match (there(At::First), there(At::Second)) {
                (Some(kind), Some(_)) if kind.starts_with("regular") => return State::Satisfied,
                (Some(kind), _) if !kind.starts_with("regular") => {
                    return State::preflight(
                        format!("{} is a {kind}, but a disk image belongs there", self.path),
                        "move it away",
                    );
                }
                (None, None) => {}
                (one, _) => {
                    let (there, missing) = if one.is_some() { ("first", "second") } else { ("second", "first") };
                    return State::failed(
                        format!("{} exists on the {there} node but not on the {missing}: it is not shared", self.path),
                        format!("check with `mounted.ocfs2 -f` what is mounted at {} on each node", self.guard),
                    );
                }
            }
        }
        // A missing source is reported before anything is changed, even if the file system is not mounted yet. The
        // source is not needed if one node sees the disk, because then the other node is being replaced.
        if !self.source.is_empty()
            && At::BOTH.into_iter().all(|at| there(at).is_none())
            && let Err(state) = format::require_raw(source[At::First], &self.source)
        {
            return state;
        }
        if let Some(state) = mounted {
            return state;
        }
        State::drift(if self.source.is_empty() {
            format!("create the disk image {} ({} MiB, sparse)", self.path, self.mib)
        } else {
            format!("copy {} to {} (sparse, at least {} MiB)", self.source, self.path, self.mib)
        })
    }

    fn writes(&self, _at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let args = [self.path.clone(), self.mib.to_string(), self.guard.clone(), self.source.clone()];
        // Copying a large image through DRBD takes a while.
        Ok(vec![WriteCommand::new(At::First, Cmd::write_sh(MAKE, args).timeout(Duration::from_secs(6 * 3600)))])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn judge(source: &str, first: (i32, &str), second: (i32, &str)) -> State {
        let image = DiskImage {
            path: "/drbd0/xen/vm01/vm01-disk0.img".to_owned(),
            mib: 1024,
            source: source.to_owned(),
            guard: "/drbd0".to_owned(),
        };
        // The mount, the image and its source.
        let out = |(mounted, text): (i32, &str)| {
            let says = Output { code: 0, stdout: text.into(), stderr: Vec::new() };
            [Output { code: mounted, ..Output::default() }, says.clone(), says]
        };
        let (first, second) = (out(first), out(second));
        image.evaluate(At::First, &ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn created_once() {
        assert!(matches!(judge("", (0, ""), (0, "")), State::Drift(_)));
        let there = (0, "image regular file\n");
        assert_eq!(judge("", there, there), State::Satisfied);
        // An image that was copied stays, though its source is gone by now.
        assert_eq!(judge("/srv/gone.img", there, there), State::Satisfied);
        assert!(matches!(judge("", there, (0, "")), State::Refused(_)));
    }

    #[test]
    fn not_on_the_nodes_own_disk() {
        assert!(matches!(judge("", (1, ""), (0, "")), State::Unknown(_)));
        assert!(matches!(judge("", (1, "image regular file\n"), (1, "")), State::Unknown(_)));
    }

    #[test]
    fn a_source_must_be_a_raw_image() {
        // Checked before anything is mounted, so before anything is changed.
        assert!(matches!(judge("/srv/a.img", (1, ""), (1, "")), State::Refused(_)));
        let State::Refused(refusal) =
            judge("/srv/a.img", (1, "source-size 1048576\nsource-head 514649fb00000003\n"), (1, ""))
        else {
            panic!("not refused")
        };
        assert!(refusal.next.starts_with("qemu-img convert"));
        let raw = (0, "source-size 1048576\nsource-head eb6390\n");
        assert!(matches!(judge("/srv/a.img", raw, (0, "")), State::Drift(_)));
    }

    /// The real script with a fake mount: at no time may anyone but the owner read the copy.
    #[test]
    fn nobody_else_reads_an_image_while_it_is_copied() {
        use crate::node::{Transport as _, local::Local};
        use std::os::unix::fs::PermissionsExt as _;
        let folder = tempfile::tempdir().expect("a folder");
        let at = |name: &str| folder.path().join(name).to_str().expect("a path").to_owned();
        std::fs::write(at("mounts"), "/dev/drbd0 /drbd0 ocfs2 rw 0 0\n").expect("written");
        std::fs::write(at("source"), "a guest's data").expect("written");
        std::fs::set_permissions(at("source"), std::fs::Permissions::from_mode(0o644)).expect("a mode");
        // Records the mode right after the copy, before the script sets one.
        let script = MAKE
            .replace("/proc/mounts", &at("mounts"))
            .replace("\nelse\n", &format!("\n    stat -c %a \"$new\" >{}\nelse\n", at("seen")));
        let args = [at("vm/disk.img"), "1".to_owned(), "/drbd0".to_owned(), at("source")];
        let output = Local::new().exec(&Cmd::write_sh(&script, args)).expect("an output");
        assert!(output.ok(), "{output:?}");
        assert_eq!(std::fs::read_to_string(at("seen")).expect("noted"), "600\n");
        let mode = |name: &str| std::fs::metadata(at(name)).expect("there").permissions().mode() & 0o777;
        assert_eq!(mode("vm/disk.img"), 0o600);
        // libvirt runs QEMU as its own user, who must be able to reach the image.
        assert_eq!(mode("vm") & 0o055, 0o055);
    }
}
