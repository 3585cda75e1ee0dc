//! The record of a mirror, stored on both nodes: one line with the mirror's state, and one line for each differing
//! block.

use std::fs::File;
use std::io::{BufRead as _, BufReader};

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::side::{FOLDER, Request, Sides};
use crate::features::copies::comparison::{Comparison, RECORD};
use crate::node::At;

const FORMAT: u32 = 1;
/// The most blocks in a record: 4 MiB of a disk, which take 11 MB on each node's root file system.
pub(super) const MOST_BLOCKS: usize = 1024;

/// The content of a block on each node, in Base64; `None` if it can't be read.
pub(super) type Versions = [Option<String>; 2];

/// A block that differs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Block {
    pub(super) minor: u32,
    pub(super) offset: u64,
    /// Each node's DRBD data generation at the time when the difference was found.
    pub(super) generation: [String; 2],
    pub(super) versions: Versions,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) state: Comparison,
    pub(super) blocks: Vec<Block>,
}

/// Reads a mirror's state from this node's record.
pub(super) fn own_state(resource: &str) -> Comparison {
    let first_line = |file| BufReader::new(file).lines().next()?.ok();
    let line = File::open(format!("{FOLDER}/{RECORD}{resource}")).ok().and_then(first_line);
    line.and_then(|line| serde_json::from_str(&line).ok()).unwrap_or_default()
}

/// Changes the record of the selected mirror on both nodes, and returns its new state.
pub(super) fn update(
    sides: &mut Sides,
    change: impl FnOnce(&mut Sides, &mut Record) -> Result<()>,
) -> Result<Comparison> {
    // Lock only on the first node. Otherwise two jobs could deadlock, each holding one node's lock.
    sides.run_on(At::First, &Request::Lock(true))?;
    let [first, second] =
        sides.query_both::<String>(&Request::Load(RECORD.to_owned()))?.map(|text| Record::parse(&text));
    let mut record = std::cmp::max_by_key(first?, second?, |record| record.state.revision);
    change(sides, &mut record)?;
    record.count();
    sides.run_on_both(&Request::Store(RECORD.to_owned(), record.text()?))?;
    sides.run_on(At::First, &Request::Lock(false))?;
    Ok(record.state)
}

/// Drops the blocks of a deleted disk, which a later disk with the same minor number would otherwise inherit.
pub(super) fn forget(sides: &mut Sides, resource: &str, minor: u32) -> Result<()> {
    sides.run_on_both(&Request::Select(resource.to_owned()))?;
    let forgotten = update(sides, |_, record| {
        record.blocks.retain(|block| block.minor != minor);
        record.state.is_partial &= !record.blocks.is_empty();
        Ok(())
    });
    forgotten.map(drop)
}

impl Record {
    fn parse(text: &str) -> Result<Self> {
        let damaged = || format!("a file {FOLDER}/{RECORD}* is damaged; delete it, and the other node's is used");
        let mut lines = text.lines();
        let state: Comparison = serde_json::from_str(lines.next().unwrap_or("{}")).with_context(damaged)?;
        ensure!(state.format <= FORMAT, "a newer hapair has written its record; use that one");
        Ok(Self { state, blocks: lines.map(serde_json::from_str).collect::<Result<_, _>>().with_context(damaged)? })
    }

    pub(super) fn text(&self) -> Result<String> {
        let lines =
            [serde_json::to_string(&self.state)].into_iter().chain(self.blocks.iter().map(serde_json::to_string));
        lines.map(|line| Ok(line? + "\n")).collect()
    }

    /// Adds a block. If the block is already recorded with other content, the earlier versions are retained too.
    pub(super) fn add(&mut self, block: Block) {
        let is_same = |known: &&mut Block| {
            (known.minor, known.offset, &known.versions) == (block.minor, block.offset, &block.versions)
        };
        if let Some(known) = self.blocks.iter_mut().find(is_same) {
            *known = block;
        } else if self.blocks.len() < MOST_BLOCKS {
            self.blocks.push(block);
        } else {
            self.state.is_partial = true;
        }
    }

    fn count(&mut self) {
        let (state, blocks) = (&mut self.state, &self.blocks);
        (state.format, state.revision, state.blocks) = (FORMAT, state.revision + 1, blocks.len() as u64);
        state.unreadable = At::BOTH.map(|at| blocks.iter().filter(|block| block.versions[at].is_none()).count() as u64);
        state.found = (!blocks.is_empty()).then(|| state.found.unwrap_or_else(Timestamp::now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_keeps_each_version_once_and_says_when_it_is_full() {
        let block = |offset: u64, first: &str| Block {
            minor: 1,
            offset,
            generation: Default::default(),
            versions: [Some(first.to_owned()), None],
        };
        let mut record = Record::parse("").unwrap();
        for (offset, first) in [(0, "a"), (0, "a"), (0, "b"), (4096, "a")] {
            record.add(block(offset, first));
        }
        record.count();
        assert_eq!((record.state.amount().as_str(), record.state.unreadable), ("12 KiB", [0, 3]));
        let text = record.text().unwrap();
        assert_eq!(Record::parse(&text).unwrap(), record);
        assert!(Record::parse(&text[..text.len() - 5]).is_err() && Record::parse(r#"{"format":2}"#).is_err());

        record.blocks.resize(MOST_BLOCKS, block(0, "a"));
        record.add(block(8192, "a"));
        record.count();
        assert_eq!(record.state.amount(), "more than 4096 KiB");
    }
}
