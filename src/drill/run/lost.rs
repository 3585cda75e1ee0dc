//! Reports writes that were acknowledged and are not on disk, and saves the evidence.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;

use anyhow::{Context as _, Result};

use super::super::guest;
use super::super::ledger::{Ledger, Loss, OnDisk};
use super::Drill;
use crate::node::{At, Cmd};
use crate::run::outcome::Part;

impl Drill<'_> {
    /// Describes the lost writes: their numbers, when they were acknowledged (in seconds since `zero`, the time of the
    /// fault), and what is on disk instead. Also saves the evidence before the counter is removed, and names its file.
    /// Empty if no write is lost.
    pub(super) fn losses(&self, part: Part, lost: &[Loss], ledger: &Ledger, disk: &OnDisk, zero: f64) -> Vec<String> {
        let mut losses: Vec<String> = lost
            .iter()
            .map(|loss| {
                let (first, last, node) = (loss.first, loss.last, self.name(loss.node));
                let (from, to) = (loss.from - zero, loss.to - zero);
                format!("lost: {first} to {last} of {node}, acknowledged {from:.1} s to {to:.1} s after the fault")
            })
            .collect();
        if losses.is_empty() {
            return losses;
        }
        losses.push(format!("on disk: {}", ledger.describe(disk, |at| self.name(at))));
        losses.push(match self.save_evidence(part) {
            Ok(path) => format!("the counter's file and the kernel messages of both nodes are kept in {path}"),
            Err(error) => format!("the counter's file could not be saved: {error:#}"),
        });
        losses
    }

    /// Saves the counter's file and the kernel messages of both nodes in the state folder.
    fn save_evidence(&self, part: Part) -> Result<String> {
        let path = self.setup.state.join(format!("drill-lost-{part}-{:.0}.txt", jiff::Timestamp::now()));
        let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        let dmesg = || Cmd::read(["dmesg"]);
        for (at, read) in [(self.reader(), guest::text(self.setup)), (At::First, dmesg()), (At::Second, dmesg())] {
            let node = self.pair.at(at);
            writeln!(file, "== {} $ {}", node.name, read.shown())?;
            let output = node.exec(&read).with_context(|| format!("reading from {}", node.name))?;
            file.write_all(&output.stdout)?;
        }
        file.sync_all()?;
        Ok(path.display().to_string())
    }
}
