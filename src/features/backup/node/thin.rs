//! The thin pools: their volumes, and what their metadata says about their blocks.

use std::io::BufRead;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};

use super::busy;
use super::host::{self, RUN};
use super::pieces::PieceSet;
use crate::node::process::Process;
use crate::pair::lvm::{self, POOL, usage};
use crate::plan::variables::mirror;

/// A thin volume.
#[derive(Debug, Clone)]
pub(super) struct Thin {
    pub(super) name: String,
    pool: String,
    /// The volume's thin id in the pool, which a later volume may reuse.
    id: String,
    pub(super) uuid: String,
}

impl Thin {
    pub(super) fn path(&self) -> String {
        lvm::path(&self.pool, &self.name)
    }
}

pub(super) fn volumes() -> Result<Vec<Thin>> {
    let text = host::run(&["lvs", "--noheadings", "-o", "vg_name,lv_name,lv_uuid,thin_id"])?;
    let volume = |line: &str| {
        let [group, name, uuid, id] = line.split_whitespace().collect::<Vec<_>>()[..] else { return None };
        Some(Thin {
            name: name.to_owned(),
            pool: lvm::pool_of(group)?.to_owned(),
            id: id.to_owned(),
            uuid: uuid.to_owned(),
        })
    };
    Ok(text.lines().filter_map(volume).collect())
}

/// Removes the volume at this path, if it exists.
pub(super) fn remove(path: &str) -> Result<()> {
    let mut attempts = 1..5;
    loop {
        match host::run(&["lvremove", "-q", "-y", path.trim_start_matches("/dev/")]) {
            // The second message means that the volume's pool has been removed.
            Err(error)
                if ["Failed to find logical volume", "\" not found"]
                    .iter()
                    .any(|it| error.to_string().contains(it)) =>
            {
                return Ok(());
            }
            // udev may still have the volume open.
            Err(_) if attempts.next().is_some() => std::thread::sleep(Duration::from_secs(2)),
            result => return result.map(drop),
        }
    }
}

/// Returns the usage of the fullest pool that has a disk of the VM or of its test copy. A failed pool counts as empty, because
/// trying to use it gives a better error.
pub(super) fn percent_used(vm: &str) -> u64 {
    let (disk, copy) = (mirror(vm), format!("verify.{vm}."));
    let is_own = |name: &String| name.split('+').next() == Some(&disk) || name.starts_with(&copy);
    let is_used = |pool: &String| host::names_in(&format!("/dev/{}", lvm::group(pool)), "").iter().any(is_own);
    fullest(lvm::active_pools().into_iter().filter(is_used))
}

/// Returns the usage of the fullest of these pools, in percent.
pub(super) fn fullest(pools: impl IntoIterator<Item = String>) -> u64 {
    usage::measure(pools).values().map(|usage| usage.fullest()).max().unwrap_or(0)
}

/// The result of comparing a volume's blocks with those of an earlier volume.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Difference {
    /// The allocated pieces of the later volume.
    pub(super) allocated: PieceSet,
    /// The pieces in which the two volumes don't share their blocks. Shared blocks are equal, whatever their history.
    pub(super) changed: PieceSet,
    /// The allocated sectors of the earlier and of the later volume.
    pub(super) sectors: [u64; 2],
}

/// Compares the first `bytes` bytes of an active volume with an earlier volume, or with itself. `thin_delta` has had
/// bugs, so its ranges must add up to the kernel's count.
pub(super) fn compare(earlier: &Thin, later: &Thin, bytes: u64) -> Result<Difference> {
    ensure!(earlier.pool == later.pool, "the disk has moved to another pool");
    let group = lvm::group(&later.pool);
    let status = host::run(&["dmsetup", "status", &format!("{group}-{}", later.name.replace('-', "--"))])?;
    let counted: u64 = status
        .split(' ')
        .nth(3)
        .and_then(|word| word.parse().ok())
        .with_context(|| format!("dmsetup says {status}"))?;
    let _alone = busy::exclusive("metadata.lock")?;
    std::fs::write(reserved(), &group)?;
    let message = |text: &str| message(&group, text);
    // A pool can have only one metadata snapshot, and a crash may have left one behind.
    message("reserve_metadata_snap")
        .or_else(|_| message("release_metadata_snap").and_then(|()| message("reserve_metadata_snap")))?;
    let read = || {
        let metadata = format!("/dev/mapper/{group}-{POOL}_tmeta");
        let mut tool =
            Process::new(["thin_delta", "--metadata-snap", "--snap1", &earlier.id, "--snap2", &later.id, &metadata])
                .start()?;
        let found = parse(&mut tool.output, bytes);
        host::succeeded("thin_delta", &tool.finish()?)?;
        found
    };
    let found = read();
    release()?;
    let found = found?;
    ensure!(found.sectors[1] == counted, "thin_delta lists {} sectors, and the kernel has {counted}", found.sectors[1]);
    Ok(found)
}

/// The path of a file that exists while hapair holds a pool's metadata snapshot. The file names the pool's volume group.
fn reserved() -> String {
    format!("{RUN}/metadata.reserved")
}

fn message(group: &str, text: &str) -> Result<()> {
    host::run(&["dmsetup", "message", &format!("{group}-{POOL}-tpool"), "0", text]).map(drop)
}

fn release() -> Result<()> {
    let group = std::fs::read_to_string(reserved())?;
    host::remove(Path::new(&reserved()))?;
    message(&group, "release_metadata_snap")
}

/// Releases a metadata snapshot that a killed job has left, because it would pin old metadata blocks.
pub(super) fn release_metadata() -> Result<()> {
    let _alone = busy::exclusive("metadata.lock")?;
    if Path::new(&reserved()).exists() { release() } else { Ok(()) }
}

/// Parses the output of `thin_delta` line by line, since a disk of a few TiB may produce millions of lines.
fn parse(text: &mut impl BufRead, bytes: u64) -> Result<Difference> {
    let mut found = Difference { allocated: PieceSet::none(bytes), changed: PieceSet::none(bytes), sectors: [0; 2] };
    let mut block_sectors = None;
    for line in text.lines() {
        let line = line?;
        let number = |key: &str| line.split_once(&format!(" {key}=\""))?.1.split('"').next()?.parse::<u64>().ok();
        let (is_earlier, is_later, is_changed) = match line.trim_start().split([' ', '>']).next().unwrap_or_default() {
            "<same" => (true, true, false),
            "<different" => (true, true, true),
            "<left_only" => (true, false, true),
            "<right_only" => (false, true, true),
            "<superblock" => {
                block_sectors = number("data_block_size");
                continue;
            }
            "</superblock" => return Ok(found),
            "<diff" | "</diff" | "" => continue,
            _ => bail!("thin_delta has printed an unknown line: {line}"),
        };
        let sectors = |key: &str| number(key)?.checked_mul(block_sectors?).filter(|sectors| *sectors < 1 << 50);
        let (start, length) =
            sectors("begin").zip(sectors("length")).with_context(|| format!("thin_delta has printed {line}"))?;
        let range = start * 512..(start + length) * 512;
        found.sectors[0] += if is_earlier { length } else { 0 };
        if is_later {
            found.sectors[1] += length;
            found.allocated.add(range.clone());
        }
        if is_changed {
            found.changed.add(range);
        }
    }
    bail!("thin_delta has not come to its end")
}

#[cfg(test)]
mod tests {
    use super::super::pieces::PIECE;
    use super::*;

    const DELTA: &str = r#"<superblock uuid="" time="2" transaction="4" data_block_size="32" nr_data_blocks="0">
  <diff left="3" right="4">
    <same begin="0" length="65"/>
    <left_only begin="65" length="1"/>
    <left_only begin="128" length="2"/>
    <right_only begin="255" length="1"/>
    <same begin="256" length="1"/>
    <different begin="319" length="1"/>
  </diff>
</superblock>
"#;

    #[test]
    fn a_discard_is_a_change_and_drbds_metadata_is_none() {
        let found = parse(&mut DELTA.as_bytes(), 5 * PIECE - (16 << 10)).unwrap();
        let pieces = |set: &PieceSet| (0..5).filter(|piece| set.has(*piece)).collect::<Vec<_>>();
        assert_eq!((pieces(&found.allocated), pieces(&found.changed)), (vec![0, 1, 3, 4], vec![1, 2, 3]));
        assert_eq!(found.sectors, [70 * 32, 68 * 32]);
    }

    #[test]
    fn what_is_not_understood_is_no_answer() {
        for (own, other) in
            [("</superblock>", ""), ("<left_only", "<moved"), ("data_block_size", "size"), ("\"255\"", "\"-1\"")]
        {
            assert!(parse(&mut DELTA.replace(own, other).as_bytes(), PIECE).is_err(), "{other}");
        }
    }
}
