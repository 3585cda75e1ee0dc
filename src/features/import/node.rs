//! The job that copies a guest from another host into its new mirror. It works like a restore from a different kind of
//! source.

mod card_names;
pub(crate) mod inventory;
mod nbd;
mod qemu;
mod replica;
pub(crate) mod source;
mod tpm;
mod transfer;
mod zeros;

use std::fs;
use std::sync::atomic::Ordering;

use anyhow::{Context as _, Result};

use self::qemu::Qemu;
use self::replica::Replica;
use self::source::Source;
use super::protocol::{Candidate, Goal, JobInput};
use crate::features::backup::node::job::Job;
use crate::features::backup::node::{boot, host, restore};
use crate::pair::guest::isolated;
use crate::pair::lvm;
use crate::plan::variables::{UEFI_VOLUME, backing};

/// Runs the job. Returns the number of bytes read, followed by a remark.
pub(crate) fn run(job: &Job<'_>) -> Result<String> {
    let order: JobInput = serde_json::from_slice(&fs::read(job.file("input"))?)?;
    let (source, guest) = (Source::connect(&order.import.host), &order.import.guest);
    if matches!(order.goal, Goal::Discard) {
        let left = source.and_then(|source| release(&source, guest)).inspect_err(|why| host::log(&format!("{why:#}")));
        return Ok(format!("0 {}", if left.is_ok() { "released" } else { "not released" }));
    }
    let mut source = source?;
    copy(job, &source, &order).map_err(|error| source.explain(error))
}

fn copy(job: &Job<'_>, source: &Source, order: &JobInput) -> Result<String> {
    let (mut replica, guest) = (Replica::open(job, source, order), &order.import.guest);
    // Never overwrite a complete copy: the guest may have run on this pair since.
    if replica.is_complete() {
        return Ok("0 copied".to_owned());
    }
    job.check_space()?;
    restore::promote(job)?;
    let mut remark = "copied".to_owned();
    if matches!(order.goal, Goal::CutOver) {
        replica.cut_over()?;
        let disks: Vec<String> = order.targets[..guest.disks.len()].iter().map(|(_, device)| device.clone()).collect();
        // A failure is only a warning, because the guest can still be reached through its console.
        if !guest.card_names.is_empty()
            && let Err(why) = card_names::bind(&disks, &guest.card_names)
        {
            remark = format!(
                "warning: its network interfaces may have other names now: {}",
                host::one_line(&format!("{why:#}"))
            );
        }
        replica.complete()?;
        let _ = remove_trackers(source, guest);
    } else {
        replica.update()?;
    }
    if let Goal::Test(definition) = &order.goal {
        remark = test(job, order, definition)?;
    }
    restore::demote(job)?;
    Ok(format!("{} {remark}", job.done.load(Ordering::Relaxed)))
}

fn release(source: &Source, guest: &Candidate) -> Result<()> {
    remove_trackers(source, guest)?;
    if source.ask(&["state", &guest.id])? != "running" {
        return Ok(());
    }
    // A guest that runs but is disabled is left from a cut-over that was abandoned before the shutdown.
    if source.is_true("is_disabled", &guest.id)? {
        source.enable(&guest.id)?;
    }
    Qemu::attach(source, guest)?.forget()
}

fn remove_trackers(source: &Source, guest: &Candidate) -> Result<()> {
    let paths: Vec<String> = (0..guest.disks.len()).map(|number| qemu::tracker_path(source, guest, number)).collect();
    source.ask(&["rm", "-f"].into_iter().chain(paths.iter().map(String::as_str)).collect::<Vec<_>>()).map(drop)
}

/// The path of a disk's snapshot for the test boot, which is in the pool of that disk.
fn test_disk(vm: &str, number: u32) -> Result<String> {
    let pool =
        lvm::locate(&backing(vm, number)).with_context(|| format!("disk {} of {vm} is not active", number + 1))?;
    Ok(isolated::disk(vm, number, &pool))
}

/// Test-boots snapshots of the copy, so that the copy stays identical to the source.
fn test(job: &Job<'_>, order: &JobInput, definition: &str) -> Result<String> {
    fs::write(job.file("input"), definition)?;
    for (number, device) in &order.targets {
        let copy = if *number < UEFI_VOLUME { test_disk(job.vm, *number)? } else { isolated::state(job.vm, *number) };
        if let Some((pool, name)) = lvm::split(&copy) {
            job.record_temporary(std::slice::from_ref(&copy))?;
            let origin = lvm::path(pool, &backing(job.vm, *number));
            host::run(&["lvcreate", "-q", "--snapshot", "--ignoreactivationskip", "--name", name, &origin])?;
        } else {
            boot::create(job, &copy, 0)?;
            fs::write(&copy, fs::read(device)?)?;
            boot::start_tpm_if_state(job, &copy)?;
        }
    }
    restore::demote(job)?;
    boot::start(job, &test_disk(job.vm, 0)?, order.timeout, false).map(|boot| boot.to_string())
}
