//! Writes one node's version of the recorded blocks through DRBD, so that both copies get it and neither is ever inconsistent.

use std::ops::ControlFlow;

use anyhow::{Context as _, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use clap::{Args, ValueEnum};
use rustix::fs::OFlags;

use super::compare;
use super::mirror::{self, Mirror};
use super::record::{self, Block, Versions};
use super::side::{self, Request, Sides};
use crate::disk::Disk;
use crate::node::At;
use crate::node::process::run as output_of;
use crate::pair::drbd::Role;

/// The number of blocks repaired per pause of the guest. This takes less than a second, even on a disk that has to seek
/// for each block.
const BATCH: usize = 32;
/// The file name prefix under which the last record is retained after its repair.
const REPAIRED: &str = "repaired-";

#[derive(Debug, Args)]
pub(super) struct Options {
    /// The DRBD resource
    resource: String,
    /// The node whose version is right: 1 or 2
    #[arg(value_parser = clap::value_parser!(u8).range(1..=2))]
    keep: u8,
    /// The hypervisor that runs the guest on this node, or `off`
    #[arg(value_enum)]
    guest: Guest,
    /// The revision of the record that the user has seen
    revision: u64,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Guest {
    Off,
    Kvm,
    Xen,
}

impl Options {
    fn keep(&self) -> At {
        if self.keep == 1 { At::First } else { At::Second }
    }
}

/// Repairs a mirror. The record is cleared last, so that an interrupted repair can be repeated.
pub(super) fn run(sides: &mut Sides, options: &Options) -> Result<()> {
    let mirror = Mirror::find(&options.resource)?;
    sides.run_on_both(&Request::Select(mirror.resource.clone()))?;
    let repair = |sides: &mut Sides, blocks: &[Block]| {
        // Skip disks that have been removed since the comparison.
        let volumes = blocks.chunk_by(|a, b| a.minor == b.minor).filter(|it| mirror.backing(it[0].minor).is_ok());
        volumes
            .flat_map(|it| it.chunks(BATCH))
            .map(|batch| repair_batch(sides, &mirror, batch, options))
            .sum::<Result<u64>>()
    };
    let repaired = record::update(sides, |sides, record| {
        ensure!(record.state.revision == options.revision, "the finding has changed meanwhile; run the command again");
        if !record.blocks.is_empty() {
            sides.run_on_both(&Request::Store(REPAIRED.to_owned(), record.text()?))?;
        }
        record.state.rewritten = repair(sides, &std::mem::take(&mut record.blocks))?;
        if std::mem::take(&mut record.state.is_partial) {
            let all = mirror.minors().map(|minor| Ok((minor, 0..mirror::bytes(minor)?))).collect::<Result<Vec<_>>>()?;
            compare::scan(sides, &all, true, |sides, blocks| {
                repair(sides, &blocks).map(|_| ControlFlow::Continue(()))
            })?;
        }
        Ok(())
    });
    repaired.map(drop)
}

/// Repairs a batch of blocks. Returns how many of them the guest has rewritten since the comparison.
fn repair_batch(sides: &mut Sides, mirror: &Mirror, batch: &[Block], options: &Options) -> Result<u64> {
    let (minor, offsets) = (batch[0].minor, || batch.iter().map(|block| block.offset));
    // This lock keeps the VM's resource agent from starting a live migration.
    let _lock = mirror.vm().map(|vm| side::lock(&format!("mend-{vm}"))).transpose()?;
    let device = mirror::healthy(minor)?;
    let is_only_writer = device.role == Role::Primary && (mirror.vm().is_none() || device.peer_role == Role::Secondary);
    ensure!(is_only_writer, "{} is used on the other node now; run the command again", mirror.resource);
    let generation = sides.query_both::<String>(&Request::Generation(minor))?;
    let mut rewritten = 0;
    // Pause the guest, because a guest write between the read and the write below would be lost.
    while_paused(options.guest, mirror.vm().unwrap_or_default(), || {
        ensure!(compare::becomes_idle(sides, minor)?, "something keeps writing to drbd{minor}; stop it first");
        let mut disk = Disk::open(&format!("/dev/drbd{minor}"), OFlags::WRONLY)?;
        for (block, now) in batch.iter().zip(compare::read(sides, minor, offsets())?) {
            if let Some(content) = wanted(block, &now, generation != block.generation, options.keep())? {
                disk.write(block.offset, &BASE64_STANDARD.decode(content)?)?;
            } else if now[0] != block.versions[options.keep()] {
                rewritten += 1;
            }
        }
        disk.sync()?;
        // This request also checks with DRBD that both copies have received the writes.
        sides.query_both::<bool>(&Request::IsBusy(minor)).map(drop)
    })?;
    Ok(rewritten)
}

/// Returns the content to write to a block whose current versions are `now`, or `None` if nothing has to be written.
fn wanted<'a>(block: &'a Block, now: &'a Versions, was_resynced: bool, keep: At) -> Result<Option<&'a str>> {
    let (good, bad) = (&block.versions[keep], &block.versions[keep.peer()]);
    let content = if was_resynced && good != bad && now[keep] == *bad && now[keep.peer()] == *bad {
        good
    } else if now[0] != now[1] {
        // Use the current content of the chosen copy, which includes whatever the guest has written since.
        &now[keep]
    } else {
        return Ok(None);
    };
    let unreadable =
        || format!("that node can't read byte {} of drbd{}; keep the other one", block.offset, block.minor);
    content.as_deref().with_context(unreadable).map(Some)
}

/// Runs `work` with the guest paused. A guest that was already paused stays paused.
fn while_paused(guest: Guest, vm: &str, work: impl FnOnce() -> Result<()>) -> Result<()> {
    let virsh = ["virsh", "-q", "-c", "qemu:///system"];
    let order = |tool: &[&str], verb: &str| output_of(&[tool, &[verb, vm]].concat());
    let is_paused_in_list =
        |list: String| list.split_whitespace().rev().nth(1).is_some_and(|state| state.contains('p'));
    let (tool, pause, resume): (&[&str], _, _) = match guest {
        Guest::Kvm if order(&virsh, "domstate")? != "paused" => (&virsh, "suspend", "resume"),
        Guest::Xen if !is_paused_in_list(order(&["xl"], "list")?) => (&["xl"], "pause", "unpause"),
        _ => return work(),
    };
    let done = order(tool, pause).and_then(|_| work());
    done.and(order(tool, resume).map(drop))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kept_version_is_written_unless_the_guest_has_replaced_it() {
        let versions = |both: [&str; 2]| both.map(|text| (!text.is_empty()).then(|| text.to_owned()));
        let block = Block { minor: 1, offset: 0, generation: Default::default(), versions: versions(["bad", "good"]) };
        for (now, was_resynced, written) in [
            (["bad", "good"], false, Some("good")),
            (["", "good"], true, Some("good")),
            // A resync has spread the bad version.
            (["bad", "bad"], true, Some("good")),
            // The guest has overwritten part of the block, all of it, or has written exactly what the bad copy had.
            (["bad+new", "good+new"], false, Some("good+new")),
            (["new", "new"], true, None),
            (["bad", "bad"], false, None),
            (["good", "good"], true, None),
        ] {
            assert_eq!(wanted(&block, &versions(now), was_resynced, At::Second).unwrap(), written, "{now:?}");
        }
        assert!(wanted(&block, &versions(["bad", ""]), false, At::Second).is_err());
    }
}
