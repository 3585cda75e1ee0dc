//! Takes snapshots of all volumes of a VM at the same moment.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow, ensure};

use super::guest::{self, HELD, LONGEST_HOLD};
use super::job::Job;
use super::reader::{self, Side};
use super::vm::{Vm, Volume};
use super::{base, host, thin};
use crate::plan::variables::UEFI_VOLUME;

#[derive(Debug)]
pub(super) struct VolumeSnapshot {
    pub(super) number: u32,
    pub(super) path: String,
    /// The volume's size, without DRBD's metadata.
    pub(super) bytes: u64,
}

/// Takes the snapshots. Also returns the guest's state at that moment: `frozen`, `running` or `off`.
pub(super) fn take(job: &Job<'_>, vm: &Vm, run: &str) -> Result<(Vec<VolumeSnapshot>, &'static str)> {
    let (host, name) = (job.host, job.vm);
    let side =
        reader::side(host, vm).with_context(|| format!("{name} has moved, or its mirror has changed; try again"))?;
    let path = |volume: &Volume| match &host.pair.mount {
        None => Path::new(&volume.source)
            .with_file_name(base::snapshot_name(name, volume.number, run))
            .display()
            .to_string(),
        Some(mount) if volume.source.starts_with(&format!("{mount}/")) => {
            format!("{mount}/.backup.{name}.{}", volume.number)
        }
        Some(_) => job.file(&format!("volume.{}", volume.number)).display().to_string(),
    };
    // Record the previous backup's snapshots as temporary too: they stay only as long as the base refers to them.
    let kept = base::snapshots(name);
    let earlier = if kept.is_empty() { Vec::new() } else { thin::volumes()? };
    let earlier = earlier.iter().filter(|volume| kept.contains(&volume.name)).map(thin::Thin::path);
    job.record_temporary(&vm.volumes.iter().map(path).chain(earlier).collect::<Vec<_>>())?;

    let began = host::now();
    fs::write(job.file("holder"), if side == Side::Peer { "peer" } else { "here" })?;
    let condition = if side == Side::Peer {
        host::succeeded("ssh", &host.ask_peer(&["hold", name]))
    } else {
        guest::hold(host, vm)
    };
    let condition = condition.map_err(|why| anyhow!("{name} can't be made to hold still: {why}; see hapair status"))?;
    let is_held = condition.ends_with(HELD);
    if !is_held {
        fs::remove_file(job.file("holder"))?;
    }
    let mut taken = Vec::new();
    for volume in &vm.volumes {
        let path = path(volume);
        let bytes = match volume.minor {
            Some(minor) => Some(of_mirror(volume, minor, &path)?),
            None => of_file(volume, &path, !Path::new(&path).starts_with(job.file("")))?,
        };
        taken.extend(bytes.map(|bytes| VolumeSnapshot { number: volume.number, path, bytes }));
    }
    let here = host::name();
    ensure!(
        host.pair.mount.is_some() || reader::is_up_to_date(vm),
        "the copy on {here} is no longer up to date; see hapair status"
    );
    ensure!(
        !is_held || host::now() - began < LONGEST_HOLD,
        "the snapshots have taken more than a minute; try again when {here} is less busy"
    );
    // Windows ends a freeze after ten seconds, and reports that only at the thaw.
    let has_lasted = release_guest(job).inspect_err(|error| host::log(&format!("{error:#}"))).is_ok();
    let guest = match condition.trim_end_matches(HELD) {
        "" => "off",
        "frozen" if has_lasted => "frozen",
        _ => "running",
    };
    Ok((taken, guest))
}

fn of_mirror(volume: &Volume, minor: u32, path: &str) -> Result<u64> {
    let sectors: u64 = fs::read_to_string(format!("/sys/block/drbd{minor}/size"))?.trim().parse()?;
    let (name, source) =
        (crate::pair::lvm::split(path).unwrap_or_default().1, volume.source.trim_start_matches("/dev/"));
    // Activate the snapshot for this boot only. Skip monitoring: the guest may be waiting, and the pool is already
    // monitored.
    let options = ["-q", "--snapshot", "--ignoreactivationskip", "--ignoremonitoring", "--permission", "r", "--name"];
    host::run(&[&["lvcreate"], &options[..], &[name, source]].concat())
        .with_context(|| format!("no snapshot of {}", volume.source))?;
    Ok(sectors * 512)
}

fn of_file(volume: &Volume, path: &str, is_shared: bool) -> Result<Option<u64>> {
    // UEFI and TPM have no state before the guest's first start.
    if volume.number >= UEFI_VOLUME && !Path::new(&volume.source).exists() {
        return Ok(None);
    }
    let how = if is_shared { "--reflink=always" } else { "--reflink=never" };
    host::run(&["cp", how, &volume.source, path]).with_context(|| format!("no clone of {}", volume.source))?;
    Ok(Some(fs::metadata(path)?.len()))
}

/// Resumes the guest, on the node that this job has asked to quiesce it.
pub(super) fn release_guest(job: &Job<'_>) -> Result<()> {
    let Ok(holder) = fs::read_to_string(job.file("holder")) else { return Ok(()) };
    if holder.trim() == "peer" {
        host::succeeded("ssh", &job.host.ask_peer(&["unhold", job.vm]))?;
    } else {
        guest::unhold(job.host, job.vm)?;
    }
    Ok(fs::remove_file(job.file("holder"))?)
}
