//! The copy of a guest on this node, and how it is brought up to date.
//!
//! Earlier copies are reused only if the source has tracked every write since. Otherwise everything is read again.

mod cut_over;

use std::fs::File;
use std::io::Write as _;
use std::ops::Range;
use std::sync::atomic::Ordering;

use anyhow::{Context as _, Result, bail, ensure};

use super::nbd::Export;
use super::qemu::{self, PENDING, PREFIX, Qemu};
use super::source::{Kind, Source};
use super::transfer::{self, Work};
use super::{tpm, zeros};
use crate::features::backup::node::job::Job;
use crate::features::backup::node::pieces::PIECE;
use crate::features::backup::node::{host, note, restore};
use crate::features::import::protocol::{Candidate, JobInput, Record};
use crate::pair::guest::imported::UEFI_VARIABLES_BYTES;
use crate::plan::variables::{TPM_VOLUME, UEFI_VOLUME};
use crate::random;
use crate::run::atomic;

/// After a pass that copies fewer bytes than this, another pass would not shorten the outage.
const SMALL_PASS_BYTES: u64 = 32 << 20;
/// The passes are limited because a guest may write faster than the link can copy.
const MOST_PASSES: usize = 6;

pub(super) struct Replica<'a> {
    job: &'a Job<'a>,
    source: &'a Source,
    order: &'a JobInput,
    guest: &'a Candidate,
    record: Record,
}

impl<'a> Replica<'a> {
    pub(super) fn open(job: &'a Job<'a>, source: &'a Source, order: &'a JobInput) -> Self {
        let (import, guest) = (order.import.clone(), &order.import.guest);
        let record = match serde_json::from_str(&note::read(&Record::name(job.vm))) {
            Ok(earlier) => Record { format: Record::FORMAT, import, ..earlier },
            Err(_) => Record {
                format: Record::FORMAT,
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
        if self.is_running()? {
            // Test this early, so that the user learns of a problem long before the cut-over.
            self.try_disks()?;
            self.follow()?;
        } else {
            self.copy_stopped()?;
        }
        self.copy_firmware_state()
    }

    /// Opens each disk as [`Self::copy_stopped`] would, and reads its first and last sector.
    fn try_disks(&self) -> Result<()> {
        let attempt = |disk| {
            let server = self.source.serve_disk(disk)?;
            server.export.open(disk.bytes)?.read(&[0..512, disk.bytes - 512..disk.bytes], |_, _| Ok(()))
        };
        self.guest.disks.iter().try_for_each(attempt).context("a cut-over could not read the disks after the shutdown")
    }

    /// Marks the copy as complete. From then on, the guest may run on this pair.
    pub(super) fn complete(&mut self) -> Result<()> {
        self.record.is_complete = true;
        self.save()
    }

    /// Catches up with the running guest.
    fn follow(&mut self) -> Result<Qemu<'a>> {
        let qemu = Qemu::attach(self.source, self.guest)?;
        if !qemu.has_recorded(&self.record.basis) {
            self.begin_again(format!("{PREFIX}{}", random::hex::<8>()?))?;
            qemu.record(&self.record.basis)?;
        }
        for _ in 0..MOST_PASSES {
            let bytes = qemu.with_exports(&self.record.basis.clone(), |exports| {
                self.expect_first_copies();
                let copy = |(number, export): (usize, &Export)| self.copy(number, export, export.marked(PENDING)?);
                exports.iter().enumerate().map(copy).sum::<Result<u64>>()
            })?;
            if bytes < SMALL_PASS_BYTES {
                break;
            }
        }
        Ok(qemu)
    }

    /// Copies from a guest that is off, one disk after the other.
    fn copy_stopped(&mut self) -> Result<()> {
        let (source, guest, mut written) = (self.source, self.guest, None);
        if self.record.is_tracked && source.is_true("is_disabled", &guest.id)? {
            let all = (0..guest.disks.len()).map(|number| qemu::last_writes(source, guest, number, &self.record.basis));
            written =
                all.collect::<Result<_>>().inspect_err(|why| host::log(&format!("all is read again: {why:#}"))).ok();
        }
        if written.is_none() {
            let ask = |path: &str| source.output(&["stamp", &guest.id, path]);
            let stamps: Vec<_> =
                guest.disks.iter().map(|disk| source.with_volume(&disk.volume, ask)).collect::<Result<_>>()?;
            let stamp: Option<String> = stamps.iter().map(|it| it.ok().then(|| it.text())).collect();
            if stamp.as_ref() != Some(&self.record.basis) || self.record.basis.is_empty() {
                self.begin_again(stamp.unwrap_or_default())?;
            }
        }
        self.expect_first_copies();
        let written: Vec<_> = written.unwrap_or_else(|| vec![Vec::new(); guest.disks.len()]);
        for (number, (disk, written)) in guest.disks.iter().zip(written).enumerate() {
            if !written.is_empty() || self.record.copied[number] < disk.bytes {
                self.copy(number, &source.serve_disk(disk)?.export, written)?;
            }
        }
        ensure!(!self.is_running()?, "the original has been started meanwhile; repeat the command");
        Ok(())
    }

    /// Adds everything that has never been copied to the job's total. [`Self::copy`] corrects this estimate for each
    /// disk.
    fn expect_first_copies(&self) {
        let rest = self.guest.disks.iter().zip(&self.record.copied).map(|(disk, copied)| disk.bytes - copied);
        self.job.total.fetch_add(rest.sum(), Ordering::Relaxed);
    }

    /// Copies the `written` ranges of a disk, and the part that has never been copied. Returns the number of bytes.
    fn copy(&mut self, number: usize, export: &Export, written: Vec<Range<u64>>) -> Result<u64> {
        let (job, source, order) = (self.job, self.source, self.order);
        let (copied, bytes) = (self.record.copied[number], self.guest.disks[number].bytes);
        let (mut parts, mut scanner) = (transfer::parts(written, &(0..copied)), None);
        if copied < bytes {
            // Also copy the pieces that are in use locally: an earlier copy may have data where the source has since
            // got a hole.
            let (used, allocated) = (restore::used(job.vm, &number.to_string(), bytes), export.allocated()?);
            let tells_holes = transfer::length(&allocated) < bytes;
            let stale =
                (0..bytes.div_ceil(PIECE)).filter(|piece| used.has(*piece)).map(|it| it * PIECE..(it + 1) * PIECE);
            parts.extend(transfer::parts(stale.chain(allocated).collect(), &(copied..bytes)));
            scanner = zeros::Scanner::new(source, export, used).filter(|_| !tells_holes);
        }
        let total = transfer::length(&parts);
        job.total.fetch_add(total, Ordering::Relaxed);
        job.total.fetch_sub(bytes - copied, Ordering::Relaxed);
        let sift = |batch: &[Range<u64>]| {
            let work = scanner.as_mut().map_or_else(|| Work::read_all(batch), |scanner| scanner.classify(batch));
            job.total.fetch_sub(transfer::length(batch) - transfer::length(&work.to_read), Ordering::Relaxed);
            work
        };
        let count = |bytes: u64| _ = job.done.fetch_add(bytes, Ordering::Relaxed);
        let mut safe = |end: u64| {
            let is_further = end > self.record.copied[number];
            self.record.copied[number] = end.max(self.record.copied[number]);
            if is_further { self.save() } else { Ok(()) }
        };
        transfer::run(&mut export.open(bytes)?, &parts, &order.targets[number].1, sift, count, &mut safe)?;
        safe(bytes)?;
        Ok(total)
    }

    /// Copies the UEFI variables and the TPM state, if the imported guest retains them.
    fn copy_firmware_state(&self) -> Result<()> {
        if let Some((volume, target)) = self.guest.uefi_variables.as_ref().zip(self.order.target(UEFI_VOLUME)) {
            let variables = self.source.contents(volume, UEFI_VARIABLES_BYTES)?;
            ensure!(variables.len() as u64 == UEFI_VARIABLES_BYTES, "{volume} has become shorter; repeat the command");
            overwrite(target, &variables)?;
        }
        if let Some((volume, target)) = self.guest.tpm_state.as_ref().zip(self.order.target(TPM_VOLUME)) {
            let state = tpm::read(self.source, volume).context("the state of its TPM can't be copied")?;
            overwrite(target, &state)?;
        }
        Ok(())
    }
}

fn overwrite(device: &str, bytes: &[u8]) -> Result<()> {
    let write = |mut file: File| file.write_all(bytes).and_then(|()| file.sync_all());
    File::options().write(true).open(device).and_then(write).with_context(|| format!("{device} can't be written"))
}
