//! The copy of a guest on this node, and how it is brought up to date.
//!
//! The rule: what was copied earlier counts only if the source can tell every write since then. Otherwise all is read again.

use std::fs::File;
use std::io::Write as _;
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use serde_json::json;

use super::nbd::Export;
use super::qemu::{self, PENDING, PREFIX, Qemu};
use super::source::{Kind, Source};
use super::transfer;
use crate::backup::job::Job;
use crate::backup::pieces::PIECE;
use crate::backup::{host, note, restore};
use crate::pair::guest::taken::UEFI_VARIABLES;
use crate::pair::import::{Candidate, Order, Record};
use crate::plan::variables::UEFI_VOLUME;
use crate::random;
use crate::run::atomic;

/// After a pass of so few bytes, another one would not shorten the outage.
const LITTLE: u64 = 32 << 20;
/// A guest may write faster than the link is.
const MOST_PASSES: usize = 6;

pub(super) struct Replica<'a> {
    job: &'a Job<'a>,
    source: &'a Source,
    order: &'a Order,
    guest: &'a Candidate,
    record: Record,
}

impl<'a> Replica<'a> {
    pub(super) fn open(job: &'a Job<'a>, source: &'a Source, order: &'a Order) -> Self {
        let (import, guest) = (order.import.clone(), &order.import.guest);
        let record = match serde_json::from_str(&note::read(&Record::name(job.vm))) {
            Ok(earlier) => Record { import, ..earlier },
            Err(_) => Record {
                format: 1,
                import,
                basis: String::new(),
                copied: Vec::new(),
                is_tracked: false,
                is_complete: false,
            },
        };
        Self { job, source, order, guest, record }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.record.is_complete
    }

    fn save(&self) -> Result<()> {
        Ok(atomic::write(&note::path(&Record::name(self.job.vm)), &serde_json::to_vec(&self.record)?, 0o600)?)
    }

    fn begin_again(&mut self, basis: String) -> Result<()> {
        (self.record.basis, self.record.is_tracked) = (basis, false);
        self.record.copied = vec![0; self.guest.disks.len()];
        self.save()
    }

    fn is_running(&self) -> Result<bool> {
        match self.source.ask(&["state", &self.guest.id])?.as_str() {
            "off" => Ok(false),
            "running" if self.source.kind != Kind::Esxi => Ok(true),
            state => bail!("the original is {state}; shut it down"),
        }
    }

    pub(super) fn update(&mut self) -> Result<()> {
        if self.is_running()? { self.follow().map(drop) } else { self.copy_stopped() }?;
        self.copy_variables()
    }

    pub(super) fn cut_over(&mut self) -> Result<()> {
        let (source, id) = (self.source, self.guest.id.as_str());
        if self.is_running()? {
            self.track()?;
            self.shut_down()?;
        } else if !source.affirms("is_disabled", id)? {
            self.record.is_tracked = false;
            self.save()?;
            source.ask(&["disable", id])?;
        }
        self.copy_stopped()?;
        self.copy_variables()
    }

    /// From now on the guest may run here.
    pub(super) fn complete(&mut self) -> Result<()> {
        self.record.is_complete = true;
        self.save()
    }

    /// Prepares a running guest for its shutdown, unless an interrupted job has.
    fn track(&mut self) -> Result<()> {
        let (source, id) = (self.source, self.guest.id.as_str());
        if self.record.is_tracked && source.affirms("is_disabled", id)? {
            return Ok(());
        }
        if source.affirms("has_snapshots", id)? {
            self.record.basis.clear();
        }
        self.record.is_tracked = false;
        self.save()?;
        let qemu = self.follow()?;
        // First, or the tracked QEMU might not be the guest's last one.
        source.ask(&["disable", id])?;
        qemu.track(&self.record.basis)?;
        self.record.is_tracked = true;
        self.save()
    }

    fn shut_down(&self) -> Result<()> {
        let (began, limit) = (Instant::now(), self.order.timeout);
        // It may have ended just now.
        self.source.output(&["shut_down", &self.guest.id, &limit.to_string()])?;
        while self.is_running()? {
            let next = "shut it down from inside, and repeat the command";
            ensure!(began.elapsed().as_secs() < limit, "the original still runs after {limit} s; {next}");
            std::thread::sleep(Duration::from_millis(300));
        }
        Ok(())
    }

    /// Catches up with the running guest.
    fn follow(&mut self) -> Result<Qemu<'a>> {
        let qemu = Qemu::attach(self.source, self.guest)?;
        if !qemu.has_recorded(&self.record.basis) {
            self.begin_again(format!("{PREFIX}{}", random::hex::<8>()?))?;
            qemu.record(&self.record.basis)?;
        }
        for _ in 0..MOST_PASSES {
            let bytes = qemu.offer(&self.record.basis.clone(), |exports| {
                self.copy(exports, exports.iter().map(|export| export.marked(PENDING)).collect::<Result<_>>()?)
            })?;
            if bytes < LITTLE {
                break;
            }
        }
        Ok(qemu)
    }

    fn copy_stopped(&mut self) -> Result<()> {
        let (source, guest) = (self.source, self.guest);
        let paths: Vec<String> = guest.disks.iter().map(|disk| source.open(&disk.volume)).collect::<Result<_>>()?;
        let (is_disabled, mut written) = (source.affirms("is_disabled", &guest.id)?, None);
        if self.record.is_tracked && is_disabled {
            let all = (0..paths.len()).map(|number| qemu::last_writes(source, guest, number, &self.record.basis));
            written =
                all.collect::<Result<_>>().inspect_err(|why| host::log(&format!("all is read again: {why:#}"))).ok();
        }
        if written.is_none() {
            let stamps =
                paths.iter().map(|path| source.output(&["stamp", &guest.id, path])).collect::<Result<Vec<_>>>()?;
            let stamp: Option<String> = stamps.iter().map(|it| it.ok().then(|| it.text())).collect();
            if stamp.as_ref() != Some(&self.record.basis) || self.record.basis.is_empty() {
                self.begin_again(stamp.unwrap_or_default())?;
            }
        }
        let servers = paths.iter().zip(&guest.disks).map(|(path, disk)| match source.kind {
            Kind::Esxi => source.serve_vmdk(path),
            _ => source.serve(json!({"driver": disk.format, "file": {"filename": path}}), &[]),
        });
        let servers = servers.collect::<Result<Vec<_>>>()?;
        let exports: Vec<_> =
            servers.iter().map(|it| Export { socket: it.socket.clone(), name: String::new() }).collect();
        self.copy(&exports, written.unwrap_or_else(|| vec![Vec::new(); paths.len()]))?;
        ensure!(!self.is_running()?, "the original has been started meanwhile; repeat the command");
        Ok(())
    }

    /// Copies what was `written`, and what has never been copied. Returns the bytes.
    fn copy(&mut self, exports: &[Export], written: Vec<Vec<Range<u64>>>) -> Result<u64> {
        let (job, order, mut all) = (self.job, self.order, Vec::new());
        for (number, written) in written.into_iter().enumerate() {
            let (copied, bytes) = (self.record.copied[number], self.guest.disks[number].bytes);
            let mut parts = transfer::parts(written, &(0..copied));
            if copied < bytes {
                // An earlier copy may have data where the source has a hole by now.
                let used = restore::used(job.vm, &number.to_string(), bytes);
                let stale =
                    (0..bytes.div_ceil(PIECE)).filter(|piece| used.has(*piece)).map(|it| it * PIECE..(it + 1) * PIECE);
                parts.extend(transfer::parts(stale.chain(exports[number].allocated()?).collect(), &(copied..bytes)));
            }
            all.push(parts);
        }
        let total = all.iter().flatten().map(|part| part.end - part.start).sum();
        job.total.fetch_add(total, Ordering::Relaxed);
        let count = |bytes: u64| _ = job.done.fetch_add(bytes, Ordering::Relaxed);
        for (number, parts) in all.iter().enumerate() {
            let bytes = self.guest.disks[number].bytes;
            let mut safe = |end: u64| {
                let is_further = end > self.record.copied[number];
                self.record.copied[number] = end.max(self.record.copied[number]);
                if is_further { self.save() } else { Ok(()) }
            };
            transfer::run(&mut exports[number].open(bytes)?, parts, &order.targets[number].1, count, &mut safe)?;
            safe(bytes)?;
        }
        Ok(total)
    }

    fn copy_variables(&self) -> Result<()> {
        let target = self.order.targets.iter().find(|(number, _)| *number == UEFI_VOLUME);
        let Some((volume, (_, target))) = self.guest.uefi_variables.as_ref().zip(target) else { return Ok(()) };
        let output = self.source.output(&["variables", &self.source.open(volume)?])?;
        ensure!(output.stdout.len() as u64 == UEFI_VARIABLES, "{volume} can't be read: {}", output.errors());
        let mut file = File::options().write(true).open(target)?;
        Ok(file.write_all(&output.stdout).and_then(|()| file.sync_all())?)
    }
}
