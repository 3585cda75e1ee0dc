//! The job that writes a backup into a VM's own disks. A mirror is written through DRBD. Files are replaced only once
//! all of them are complete.

use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use super::job::Job;
use super::pieces::PieceSet;
use super::{busy, fetch, guest, host, reader, thin};
use crate::features::backup::manifest::Transfer;
use crate::plan::variables::mirror;

pub(super) fn run(job: &Job<'_>, arguments: &[String]) -> Result<String> {
    let (vm, transfers) = (job.vm, Transfer::parse(arguments)?);
    fetch::set_total(job, &transfers);
    let _busy = busy::keep_from_pruning(job.host, busy::READ)?;
    job.check_space()?;
    ensure!(!guest::runs_here(job.host, vm), "{vm} is running; stop it: hapair vm stop {vm}");
    if job.host.pair.mount.is_none() {
        promote(job)?;
    }
    let (devices, files): (Vec<_>, Vec<_>) = transfers.iter().partition(|it| it.target.starts_with("/dev/"));
    for transfer in devices {
        let number = transfer.name.trim_end_matches(".img").rsplit('.').next().unwrap_or_default();
        fetch::run(job, transfer, &transfer.target, &used(vm, number, transfer.bytes))?;
    }
    files.iter().try_for_each(|transfer| write_beside(job, transfer))?;
    demote(job)?;
    ensure!(
        files.is_empty() || !reader::locate(vm).contains("is running on"),
        "{vm} has been started meanwhile; nothing was changed"
    );
    for Transfer { target, .. } in files {
        fs::rename(format!("{target}.restored"), target).with_context(|| format!("{target} can't be replaced"))?;
        File::open(Path::new(target).parent().context("not a path")?)?.sync_all()?;
    }
    Ok("written".to_owned())
}

/// Returns the pieces of a mirror's volume that may contain non-zero data.
pub(crate) fn used(vm: &str, number: &str, bytes: u64) -> PieceSet {
    allocated(vm, number, bytes).unwrap_or_else(|| PieceSet::all(bytes))
}

/// Returns the allocated pieces of a mirror's local backing volume. In all other pieces, the peer's copy has zeros too,
/// or gets them with its resync.
fn allocated(vm: &str, number: &str, bytes: u64) -> Option<PieceSet> {
    let volume = format!("{}/{number}", mirror(vm));
    let is_good = host::run(&["drbdadm", "dstate", &volume]).ok()?.starts_with("UpToDate/");
    let backing = host::run(&["drbdadm", "sh-ll-dev", &volume]).ok().filter(|_| is_good)?;
    let thin = thin::volumes().ok()?.into_iter().find(|it| it.path() == backing)?;
    thin::compare(&thin, &thin, bytes)
        .inspect_err(|error| host::log(&format!("{error:#}")))
        .ok()
        .map(|found| found.allocated)
}

fn write_beside(job: &Job<'_>, transfer: &Transfer) -> Result<()> {
    let (target, new) = (Path::new(&transfer.target), format!("{}.restored", transfer.target));
    let is_disk = target.extension().is_some_and(|ending| ending == "img");
    job.record_temporary(std::slice::from_ref(&new))?;
    // A disk never shrinks.
    let bytes = transfer.bytes.max(target.metadata().ok().filter(|_| is_disk).map_or(0, |old| old.len()));
    let create =
        || target.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| File::create(&new)?.set_len(bytes));
    create().with_context(|| format!("{new} can't be created"))?;
    fetch::run(job, transfer, &new, &PieceSet::none(transfer.bytes))?;
    // Set the same attribute as the step `vms` does.
    if is_disk && job.host.pair.hypervisor == "kvm" {
        host::run(&["chattr", "+S", &new]).with_context(|| format!("{new} can't be given the attribute S"))?;
    }
    Ok(())
}

/// Makes the mirror writable, until [`demote`] or the job's end.
pub(crate) fn promote(job: &Job<'_>) -> Result<()> {
    let (vm, mirror) = (job.vm, mirror(job.vm));
    // Otherwise the job's cleanup would demote a mirror that somebody else has promoted.
    ensure!(
        !host::run(&["drbdadm", "role", &mirror])?.contains("Primary"),
        "the mirror of {vm} is in use; stop it: hapair vm stop {vm}"
    );
    fs::write(job.file("promoted"), "")?;
    host::run(&["drbdadm", "primary", &mirror]).with_context(|| format!("DRBD does not let {mirror} be written"))?;
    Ok(())
}

/// Demotes the mirror if this job has promoted it.
pub(crate) fn demote(job: &Job<'_>) -> Result<()> {
    let (mark, mirror) = (job.file("promoted"), mirror(job.vm));
    let mut attempts = 0..60;
    // Retry, because udev keeps the device open while it scans it after a write.
    while mark.exists() && host::run(&["drbdadm", "secondary", &mirror]).is_err() {
        ensure!(attempts.next().is_some(), "{mirror} stays Primary: something has it open");
        std::thread::sleep(Duration::from_secs(1));
    }
    Ok(host::remove(&mark)?)
}
