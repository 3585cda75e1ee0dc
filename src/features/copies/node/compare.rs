//! Finds and records the blocks that differ between the copies, while the guests keep writing.

use std::ops::{ControlFlow, Range};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::ValueEnum;
use jiff::civil::Weekday;
use jiff::{Timestamp, ToSpan as _, Zoned};

use super::log;
use super::mirror::{self, Mirror};
use super::record::{self, Block, MOST_BLOCKS, Versions};
use super::side::{Request, Sides};
use crate::features::copies::comparison::{BLOCK, Comparison};
use crate::node::At;
use crate::node::process::Process;

/// The number of bytes read at once. A guest's request may have to wait for such a read.
const CHUNK: u64 = 2 << 20;
/// DRBD disconnects a peer that takes longer than this for a write.
const LONGEST_WRITE: Duration = Duration::from_secs(70);
/// The minimum time between two updates of the record, each of which rewrites the whole record.
const RECORD_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Extent {
    /// Every mirror
    All,
    /// The mirrors that have not been compared since the last second Sunday of a month
    Due,
    /// The blocks that `drbdadm verify` has marked
    Marked,
}

pub(super) fn run(mirror: &Mirror, extent: Extent, connect: &dyn Fn() -> Result<Sides>) -> Result<()> {
    let (marked, marked_kib) = (mirror::marked_kib, mirror.marked_kib());
    match extent {
        Extent::Due if record::own_state(&mirror.resource).compared >= Some(last_date(&Zoned::now())?) => return Ok(()),
        Extent::Marked if marked_kib == 0 => return Ok(()),
        _ => {}
    }
    let mut ranges = Vec::new();
    for minor in mirror.minors().filter(|minor| extent != Extent::Marked || marked(*minor) > 0) {
        mirror::healthy(minor)?;
        let whole = 0..mirror::bytes(minor)?;
        let logged = (extent == Extent::Marked).then(|| logged_ranges(&kernel_log(), minor, marked(minor))).flatten();
        let wanted = logged.unwrap_or_else(|| vec![whole.clone()]);
        ranges.extend(wanted.into_iter().map(|range| (minor, range.start..range.end.min(whole.end))));
    }
    let sides = &mut connect()?;
    sides.run_on_both(&Request::Select(mirror.resource.clone()))?;
    let (mut pending, mut next_record) = (Vec::new(), Instant::now());
    let scanned = scan(sides, &ranges, extent != Extent::Marked, |sides, blocks| {
        pending.extend(blocks);
        if pending.len() > MOST_BLOCKS || !pending.is_empty() && Instant::now() >= next_record {
            if record_blocks(sides, mirror, std::mem::take(&mut pending), |_| ())?.is_partial {
                return Ok(ControlFlow::Break(()));
            }
            next_record = Instant::now() + RECORD_INTERVAL;
        }
        Ok(ControlFlow::Continue(()))
    });
    if scanned.is_err() && pending.is_empty() {
        return scanned;
    }
    let state = record_blocks(sides, mirror, pending, |state| {
        if scanned.is_ok() {
            state.marked_kib = marked_kib;
            state.compared = if extent == Extent::Marked { state.compared } else { Some(Timestamp::now()) };
        }
    })?;
    log(&format!("{}: {} differ", mirror.resource, state.amount()));
    scanned
}

/// Records differing blocks. If there are too many to record, both copies of a VM's disks are preserved as snapshots.
fn record_blocks(
    sides: &mut Sides,
    mirror: &Mirror,
    blocks: Vec<Block>,
    note: impl FnOnce(&mut Comparison),
) -> Result<Comparison> {
    record::update(sides, |sides, record| {
        let was_partial = record.state.is_partial;
        for block in blocks {
            record.add(block);
        }
        note(&mut record.state);
        for at in At::BOTH.into_iter().filter(|_| record.state.is_partial && !was_partial && mirror.vm().is_some()) {
            let label = format!("differs-{}-{}", record.state.revision, at.index() + 1);
            // A snapshot may fail on a failing disk, and the finding must be recorded anyway.
            if let Err(why) = sides.run_on(at, &Request::Snapshot(label)) {
                log(&format!("no snapshot of {}: {why:#}", mirror.resource));
            }
        }
        Ok(())
    })
}

/// Compares `ranges`, each on the device with the given minor number. Calls `found` after each chunk, with the chunk's
/// differing blocks.
pub(super) fn scan(
    sides: &mut Sides,
    ranges: &[(u32, Range<u64>)],
    gives_way: bool,
    mut found: impl FnMut(&mut Sides, Vec<Block>) -> Result<ControlFlow<()>>,
) -> Result<()> {
    let mut counters = mirror::proc()?;
    for (minor, range) in ranges {
        for start in steps(range, CHUNK) {
            let (began, chunk) = (Instant::now(), start..range.end.min(start + CHUNK));
            let is_equal = unequal(sides, *minor, vec![start], chunk.end - start)?.is_empty();
            let took = began.elapsed();
            let blocks = if is_equal { Vec::new() } else { confirm(sides, *minor, &chunk)? };
            if found(sides, blocks)?.is_break() {
                return Ok(());
            }
            // While guests use the disks, leave the disks to them for three quarters of the time.
            if gives_way && std::mem::replace(&mut counters, mirror::proc()?) != counters {
                sleep(3 * took.min(Duration::from_secs(1)));
            }
        }
    }
    Ok(())
}

fn steps(range: &Range<u64>, length: u64) -> impl Iterator<Item = u64> {
    (0..range.end.saturating_sub(range.start).div_ceil(length)).map(move |index| range.start + index * length)
}

/// Returns the offsets at which the next `length` bytes differ between the nodes, or can't be read.
fn unequal(sides: &mut Sides, minor: u32, offsets: Vec<u64>, length: u64) -> Result<Vec<u64>> {
    let sums = side_by_side(sides, &Request::Checksums { minor, offsets: offsets.clone(), length })?;
    Ok(offsets.into_iter().zip(sums).filter(|(_, sums)| differ(sums)).map(|(offset, _)| offset).collect())
}

fn differ([first, second]: &Versions) -> bool {
    first != second || first.is_none()
}

fn side_by_side(sides: &mut Sides, request: &Request) -> Result<Vec<Versions>> {
    let [first, second] = sides.query_both::<Vec<Option<String>>>(request)?;
    Ok(first.into_iter().zip(second).map(Versions::from).collect())
}

/// Reads the current content of these blocks on both nodes.
pub(super) fn read(sides: &mut Sides, minor: u32, offsets: impl Iterator<Item = u64>) -> Result<Vec<Versions>> {
    side_by_side(sides, &Request::Blocks { minor, offsets: offsets.collect() })
}

/// Returns the blocks of a chunk that really differ. A write in flight also causes a difference, so a block counts only
/// if neither version has changed once all writes have arrived.
fn confirm(sides: &mut Sides, minor: u32, chunk: &Range<u64>) -> Result<Vec<Block>> {
    let offsets = unequal(sides, minor, steps(chunk, BLOCK).collect(), BLOCK)?;
    let versions = read(sides, minor, offsets.iter().copied())?;
    let mut suspects: Vec<_> = offsets.into_iter().zip(versions).filter(|(_, versions)| differ(versions)).collect();
    let began = Instant::now();
    while !suspects.is_empty() {
        let generation = sides.query_both::<String>(&Request::Generation(minor))?;
        let have_arrived = becomes_idle(sides, minor)? || began.elapsed() > LONGEST_WRITE;
        let mut again = read(sides, minor, suspects.iter().map(|(offset, _)| *offset))?.into_iter();
        suspects.retain(|(_, versions)| again.next().as_ref() == Some(versions));
        if have_arrived {
            let block = |(offset, versions)| Block { minor, offset, generation: generation.clone(), versions };
            return Ok(suspects.into_iter().map(block).collect());
        }
    }
    Ok(Vec::new())
}

/// Whether, within one second, there is a moment at which no write is in flight.
pub(super) fn becomes_idle(sides: &mut Sides, minor: u32) -> Result<bool> {
    for _ in 0..50 {
        if sides.query_both::<bool>(&Request::IsBusy(minor))? == [false; 2] {
            return Ok(true);
        }
        sleep(Duration::from_millis(20));
    }
    Ok(false)
}

/// Returns the start of the most recent second Sunday of a month. mdadm checks its arrays on the first Sunday.
fn last_date(now: &Zoned) -> Result<Timestamp> {
    let date = |month: &Zoned| month.nth_weekday_of_month(2, Weekday::Sunday)?.start_of_day();
    let own = date(now)?;
    Ok(if own <= *now { own } else { date(&now.checked_sub(1.month())?)? }.timestamp())
}

fn kernel_log() -> String {
    Process::new(["journalctl", "-q", "-k", "-o", "cat", "--grep", "Out of sync: start="]).output().text()
}

/// Returns the byte ranges of a device that DRBD has logged as out of sync, or `None` if the log covers less than `kib`
/// KiB.
fn logged_ranges(log: &str, minor: u32, kib: u64) -> Option<Vec<Range<u64>>> {
    let words = format!(" drbd{minor}: Out of sync: start=");
    let range = |line: &str| {
        let (start, size) = line.split_once(&words)?.1.strip_suffix(" (sectors)")?.split_once(", size=")?;
        let (start, size) = (start.parse::<u64>().ok()? * 512, size.parse::<u64>().ok()? * 512);
        Some(start / BLOCK * BLOCK..(start + size).next_multiple_of(BLOCK))
    };
    let mut ranges: Vec<_> = log.lines().filter_map(range).collect();
    ranges.sort_by_key(|range| (range.start, range.end));
    ranges.dedup();
    (ranges.iter().map(|range| range.end - range.start).sum::<u64>() >= kib << 10).then_some(ranges)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_stays_due_until_the_next_one() {
        for (now, due) in [
            ("2027-01-09T23:00", "2026-12-13"),
            ("2027-01-10T01:00", "2027-01-10"),
            ("2027-01-31T01:00", "2027-01-10"),
            ("2027-03-01T01:00", "2027-02-14"),
        ] {
            let date = last_date(&format!("{now}[UTC]").parse().unwrap()).unwrap();
            assert_eq!(date.to_string(), format!("{due}T00:00:00Z"));
        }
    }

    #[test]
    fn the_log_counts_only_if_it_has_all_that_is_marked() {
        let line =
            |minor: u32, start: u64| format!("block drbd{minor}: Out of sync: start={start}, size=8 (sectors)\n");
        let log = [line(1, 16), line(11, 0), line(1, 16), line(1, 8)].concat();
        assert_eq!(logged_ranges(&log, 1, 8), Some(vec![4096..8192, 8192..12288]));
        assert_eq!([logged_ranges(&log, 1, 12), logged_ranges("", 1, 4)], [None, None]);
    }
}
