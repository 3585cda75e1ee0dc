//! Copies an image to the disk of a VM that has its own mirror: once, through DRBD.

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::disk_image::format;
use super::given::number;
use super::{Act, ByHand, ProbeOutputs, State, WriteCommand, output_of};
use crate::node::{At, Cmd};
use crate::pair::device::bytes;
use crate::pair::drbd::AS_PRIMARY;
use crate::pair::image::{self, File};
use crate::pair::lvm::{self, Lvm};

/// A Perl program; arguments: `FROM TO BYTES`.
pub const COPY: &str = include_str!("disk_copy/copy.pl");

/// `$1` DRBD resource, `$2` minor of the volume, `$3` source, `$4` [`COPY`], `$5` bytes.
const FILL: &str = r#"as_primary "$1" perl -e "$4" "$3" "/dev/drbd$2" "$5""#;
const FILLED: &str = r#"LVM_SUPPRESS_FD_WARNINGS=1 lvchange -q --deltag "$2" /dev/hapair*/"$1""#;

/// A disk that starts as a copy of an image.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskCopy {
    /// DRBD resource of the VM.
    pub resource: String,
    /// LVM volume under the disk.
    pub backing: String,
    /// Minor of the disk's DRBD device.
    #[serde(deserialize_with = "number")]
    pub minor: u32,
    /// Size of the disk in MiB.
    #[serde(deserialize_with = "number")]
    pub mib: u64,
    /// An image on the first node.
    pub source: String,
}

impl DiskCopy {
    fn source(&self, seen: &ProbeOutputs<'_>) -> Result<File, State> {
        let [_lvm, source] = seen.of(At::First);
        let source = format::require_raw(source, &self.source)?;
        let disk = self.mib << 20;
        if source.bytes > disk {
            return Err(State::preflight(
                format!("{} has {}, but the VM's disk only {}", self.source, bytes(source.bytes), bytes(disk)),
                format!("set `disk: {}M` in the answers", source.bytes.div_ceil(1 << 20)),
            ));
        }
        Ok(source)
    }
}

/// Whether a volume already holds its VM's data.
pub(super) fn is_filled(volume: &lvm::Volume) -> bool {
    !volume.is_new() && !volume.tags.iter().any(|tag| tag == lvm::EMPTY)
}

impl Act for DiskCopy {
    fn title(&self) -> String {
        format!("copy {} to the disk {}", self.source, self.backing)
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        let mut reads = vec![lvm::query()];
        reads.extend((at == At::First).then(|| Cmd::read_sh(image::READ, [self.source.as_str()])));
        reads
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [lvm, _source] = seen.of_both();
        let volumes = lvm.map(|output| Lvm::parse(output).volume(&self.backing).cloned());
        let made = volumes.iter().all(|volume| volume.as_ref().is_some_and(|volume| !volume.is_new()));
        if made && !volumes.iter().flatten().any(|volume| volume.tags.iter().any(|tag| tag == lvm::EMPTY)) {
            return State::Satisfied;
        }
        // A replacement disk gets the data from the peer, and the image may be gone.
        if !made && volumes.iter().flatten().any(is_filled) {
            return State::Unknown(format!("the disk {} does not exist on both nodes yet", self.backing));
        }
        // Check the source first, so that a problem with it is reported before anything is changed.
        match self.source(seen) {
            Err(state) => state,
            Ok(_) if !made => State::Unknown(format!("the disk {} does not exist yet", self.backing)),
            Ok(source) => State::drift(format!("copy {} ({}) to {}", self.source, bytes(source.bytes), self.backing)),
        }
    }

    fn by_hand(&self, at: At) -> Result<ByHand> {
        let volume = format!("volume={}|1|Vwi-a-tz--|{}|0|", self.backing, lvm::EMPTY);
        let size = self.mib << 20;
        let source = format!("source-size {size}");
        ByHand::when(
            self,
            at,
            [vec![output_of(volume.as_str()), output_of(source)], vec![output_of(volume)]],
            Vec::new(),
        )
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let bytes = self.source(seen).map_or(0, |source| source.bytes).to_string();
        let fill = Cmd::write_sh(
            &format!("{AS_PRIMARY}{FILL}"),
            [self.resource.as_str(), &self.minor.to_string(), &self.source, COPY, &bytes],
        );
        let filled = Cmd::write_sh(FILLED, [self.backing.as_str(), lvm::EMPTY]);
        // Copying a large image through DRBD takes a while.
        let mut orders = vec![WriteCommand::new(At::First, fill.timeout(Duration::from_secs(24 * 3600)))];
        orders.extend(WriteCommand::both(&filled));
        Ok(orders)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn judge(volume: &str, source: &str) -> State {
        let copy = DiskCopy {
            resource: "vm-web".into(),
            backing: "vm-web".into(),
            minor: 1,
            mib: 1024,
            source: "/srv/web.img".into(),
        };
        let (first, second) = ([output_of(volume), output_of(source)], [output_of(volume)]);
        copy.evaluate(At::First, &ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn an_image_is_copied_once() {
        let raw = "source-size 1048576\nsource-head eb6390\n";
        let volume = "volume=vm-web|1077936128|Vwi-aotz--|hapair-empty|1|\n";
        assert!(matches!(judge(volume, raw), State::Drift(_)));
        assert!(matches!(judge("", raw), State::Unknown(_)));
        // The disk already contains the VM's own data, so the image may be gone.
        assert_eq!(judge(&volume.replace("hapair-empty", ""), ""), State::Satisfied);
    }

    #[test]
    fn an_image_that_does_not_fit_is_refused_before_the_disk_is_made() {
        let refused = |source: &str| match judge("", source) {
            State::Refused(refusal) => refusal.next,
            state => panic!("{state:?}"),
        };
        assert_eq!(refused("source-size 2147483649\n"), "set `disk: 2049M` in the answers");
        assert!(refused("").contains("put it there"));
        assert!(refused("source-size 1048576\nsource-head 514649fb00000003\n").starts_with("qemu-img convert"));
    }

    #[test]
    fn only_what_differs_is_written() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = |name: &str| folder.path().join(name).display().to_string();
        let wanted: Vec<u8> = (0..300_032_u32).map(|n| u8::try_from(n % 251).unwrap_or_default()).collect();
        let mut disk = wanted.clone();
        disk[70_000] = 255;
        disk[300_031] = 255;
        disk.extend([1; 512]);
        std::fs::write(path("from"), &wanted).expect("written");
        std::fs::write(path("to"), &disk).expect("written");
        let words = ["-e", COPY, &path("from"), &path("to"), &wanted.len().to_string()].map(str::to_owned);
        let ended: Output = {
            use crate::node::{Transport as _, local::Local};
            Local::new().exec(&Cmd::write(std::iter::once("perl".to_owned()).chain(words))).expect("perl")
        };
        assert!(ended.ok(), "{}", ended.errors());
        // The disk beyond the image's end is left alone.
        let is = std::fs::read(path("to")).expect("read");
        assert!(is[..wanted.len()] == wanted && is[wanted.len()..] == [1; 512]);
    }
}
