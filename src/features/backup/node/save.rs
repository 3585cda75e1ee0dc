//! The job that backs up a VM: one restic snapshot with all of the VM's volumes, and then a second one with the
//! manifest.

mod folders;

use std::fs::{self, File};
use std::io::BufRead as _;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use anyhow::{Context as _, Result, bail, ensure};
use serde::Deserialize;

use self::folders::{Disk, Folders};
use super::base::{self, Base, BaseSnapshot};
use super::busy;
use super::host::{self, DAY};
use super::job::Job;
use super::note;
use super::pieces::{Dates, PieceSet};
use super::restic::{self, Failed, Restic};
use super::snapshot::{self, VolumeSnapshot};
use super::thin::{self, Thin};
use super::view::{self, View};
use super::vm::{self, Vm};
use crate::features::backup::catalog::{MANIFEST, VOLUME};
use crate::features::backup::manifest::{Manifest, Volume};
use crate::features::backup::protocol::RepositoryChoice;
use crate::node::Transport as _;
use crate::node::local::Local;
use crate::pair::vm_id;
use crate::run::config::store::Replica;

/// After this time, all data is read again, so that an error of the thin pool's tools can't persist in the backups.
const TRUSTED_FOR: i64 = 30 * DAY;

/// A snapshot with the dates of its pieces.
struct Source {
    taken: VolumeSnapshot,
    dates: Dates,
    /// The snapshot's thin volume and its allocated sectors, if the next backup can be compared with it.
    thin: Option<(Thin, u64)>,
}

/// Backs up a VM. The job's result is the backup's id and the guest's state during the snapshot.
pub(super) fn run(job: &Job<'_>) -> Result<()> {
    let (vm, restic) = (Vm::read(job.vm)?, Restic::open(RepositoryChoice::First)?);
    let is_half_written = ["restore", "rollback"]
        .iter()
        .any(|work| note::read(&format!("{work}-{}", job.vm)).split(' ').any(|word| word == "begun"));
    ensure!(!is_half_written, "its disks are half restored; see hapair status");
    // Take the lock in the background: logging in to the peer takes as long as the snapshots, and only restic has to
    // wait for it.
    let host = job.host.clone();
    let busy = std::thread::spawn(move || busy::keep_from_pruning(&host, busy::BACKUP));
    let replica = std::thread::spawn(|| Local::new().exec(&Replica::read(false)));
    job.check_space()?;
    let config =
        fs::read_to_string(&vm.config).with_context(|| format!("the definition of {} can't be read", job.vm))?;
    let began = host::now();
    let run = format!("{began}-{}", std::process::id());
    let (taken, guest) = snapshot::take(job, &vm, &run)?;

    let base = Base::read(job.vm);
    // A clock that was set back must not give a changed piece the date that it has in the parent.
    let mut date = u32::try_from(began)?.max(base.as_ref().map_or(0, |base| base.date + 1));
    let mut base = base.filter(|base| (0..TRUSTED_FOR).contains(&(began - base.read_whole)));
    let pool = if job.host.pair.mount.is_none() { thin::volumes()? } else { Vec::new() };
    let mut sources =
        taken.into_iter().map(|taken| source(taken, &pool, base.as_ref(), date)).collect::<Result<Vec<_>>>()?;

    let _busy = busy.join().ok().context("the peer could not be asked; try again")??;
    let id_tag = vm::id(job.vm).get().map(|id| format!(",{}={id}", vm_id::TAG)).unwrap_or_default();
    let tags = format!("vm={},run={run},install={}{id_tag}", job.vm, host::install_id());
    let snapshot = loop {
        job.total.store(sources.iter().map(|it| it.dates.bytes_since(date)).sum(), Ordering::Relaxed);
        match store_volumes(job, &restic, &sources, base.as_ref(), &format!("{VOLUME},{tags}")) {
            Err(error) if base.is_some() && is_about_parent(&error) => {
                host::log("the last backup is gone or incomplete, so all data is read");
                (base, date) = (None, date + 1);
                for source in &mut sources {
                    source.dates.renew(date);
                }
            }
            result => break result?,
        }
    };

    let volume = |Source { taken, dates, .. }: &Source| Volume {
        number: taken.number,
        bytes: taken.bytes,
        snapshot: snapshot.clone(),
        pieces: Some(dates.pieces().count() as u64),
    };
    let (volumes, tree) = (sources.iter().map(volume).collect::<Vec<_>>(), restic.tree(&snapshot)?);
    let manifest = Manifest::text(&vm.description, &vm::names(), &volumes, &tree, &config);
    // A backup that no restore would accept must not be reported as done.
    Manifest::parse(&manifest)
        .map_err(|why| anyhow::anyhow!("it could not be restored: {why:#}; run hapair install"))?;
    let bytes: u64 = sources.iter().map(|it| it.taken.bytes).sum();
    let replica = replica.join().ok().context("the pair's configuration could not be read; try again")??;
    let id = store_manifest(
        job,
        &restic,
        &Replica::parse(&replica),
        &manifest,
        &format!("{MANIFEST},bytes={bytes},taken={began},guest={guest},{tags}"),
    )?;

    let kept = |Source { taken, dates, thin }: Source| {
        thin.map(|(Thin { name, uuid, .. }, sectors)| (taken.number, BaseSnapshot { name, uuid, sectors, dates }))
    };
    let volumes = sources.into_iter().filter_map(kept).collect();
    Base { parent: snapshot, date, read_whole: base.map_or(began, |base| base.read_whole), volumes }.save(job.vm)?;
    note_success(job.vm, began)?;
    job.add_to_record(&format!("read {}", job.done.load(Ordering::Relaxed)))?;
    job.succeed(&format!("{id:.8} {guest}"))?;
    job.host.ask_peer(&["succeeded", job.vm, &began.to_string()]);
    Ok(())
}

/// Determines the dates of a snapshot's pieces. In case of doubt, every piece counts as changed. If the pool can't be
/// queried at all, every piece also counts as allocated.
fn source(taken: VolumeSnapshot, pool: &[Thin], base: Option<&Base>, date: u32) -> Result<Source> {
    let Some(own) = pool.iter().find(|volume| volume.path() == taken.path) else {
        let dates = Dates::new(&PieceSet::of_file(&File::open(&taken.path)?, taken.bytes), None, date);
        return Ok(Source { taken, dates, thin: None });
    };
    let doubt = |error: &anyhow::Error| host::log(&format!("more of volume {} is read: {error:#}", taken.number));
    let changes = |kept: &BaseSnapshot| {
        let earlier =
            pool.iter().find(|volume| volume.uuid == kept.uuid).context("the snapshot of the last backup is gone")?;
        let found = thin::compare(earlier, own, taken.bytes)?;
        ensure!(
            found.sectors[0] == kept.sectors,
            "the snapshot of the last backup has {} sectors, and had {}",
            found.sectors[0],
            kept.sectors
        );
        Ok((Dates::new(&found.allocated, Some((&kept.dates, &found.changed)), date), found.sectors[1]))
    };
    let allocated = || {
        thin::compare(own, own, taken.bytes).map(|found| (Dates::new(&found.allocated, None, date), found.sectors[1]))
    };
    let kept = base.and_then(|base| base.volumes.get(&taken.number));
    Ok(
        match kept
            .and_then(|kept| changes(kept).inspect_err(doubt).ok())
            .or_else(|| allocated().inspect_err(doubt).ok())
        {
            Some((dates, sectors)) => Source { taken, dates, thin: Some((own.clone(), sectors)) },
            None => Source { dates: Dates::new(&PieceSet::all(taken.bytes), None, date), taken, thin: None },
        },
    )
}

/// Whether restic failed because of the parent backup. restic exits with 3 when the parent lacks data, which it has
/// then read again.
fn is_about_parent(error: &anyhow::Error) -> bool {
    let words = ["no matching ID", "invalid id", "parent snapshot", "failed to load snapshot"];
    error.downcast_ref::<Failed>().is_some_and(|failed| failed.0.code == 3)
        || restic::error_matches(error, |said| words.iter().any(|it| said.contains(it)))
}

fn store_volumes(
    job: &Job<'_>,
    restic: &Restic,
    sources: &[Source],
    base: Option<&Base>,
    tags: &str,
) -> Result<String> {
    let disk = |it: &Source| {
        Ok(Disk {
            name: format!("{}.{}", job.vm, it.taken.number),
            file: File::open(&it.taken.path)?,
            dates: it.dates.clone(),
        })
    };
    let disks: Vec<Disk> = sources.iter().map(disk).collect::<Result<_>>()?;
    let names: Vec<String> = disks.iter().map(|disk| disk.name.clone()).collect();
    let folder = job.file("view");
    let view = View::mount(Folders { disks, read: Arc::clone(&job.done) }, &folder)?;
    // Pass only a prefix of the id, which restic looks up. Given a full id that is missing, some releases retry for a
    // long time.
    let parent = base.map_or_else(|| "--force".to_owned(), |base| format!("--parent={:.16}", base.parent));
    let arguments: Vec<&str> =
        ["--ignore-inode", &parent, "--tag", tags].into_iter().chain(names.iter().map(String::as_str)).collect();
    let summary = restic.retry_while_locked(|| store(job, restic, &folder, &arguments, Some(&view)))?;
    let expected = (
        sources.iter().map(|it| it.dates.pieces().count() as u64).sum(),
        sources.iter().map(|it| it.dates.bytes_since(1)).sum(),
    );
    summary.checked(expected)
}

/// Stores the manifest, together with the pair's answers without their secrets.
fn store_manifest(job: &Job<'_>, restic: &Restic, replica: &Replica, manifest: &str, tags: &str) -> Result<String> {
    let answers = replica.head().map(|revision| ("answers.yaml".to_owned(), revision.document().redacted()));
    let files: Vec<_> = [(format!("{}.manifest", job.vm), manifest.to_owned())].into_iter().chain(answers).collect();
    let folder = job.file("manifest");
    fs::create_dir_all(&folder)?;
    files.iter().try_for_each(|(name, text)| fs::write(folder.join(name), text))?;
    let arguments: Vec<&str> =
        ["--force", "--tag", tags].into_iter().chain(files.iter().map(|(name, _)| name.as_str())).collect();
    let summary = restic.retry_while_locked(|| store(job, restic, &folder, &arguments, None))?;
    summary.checked((files.len() as u64, files.iter().map(|(_, text)| text.len() as u64).sum()))
}

/// The last line of `restic backup --json`.
#[derive(Deserialize)]
struct Summary {
    files_new: u64,
    files_changed: u64,
    files_unmodified: u64,
    total_bytes_processed: u64,
    snapshot_id: String,
}

impl Summary {
    /// Returns the snapshot's id if the snapshot has the `expected` numbers of files and bytes.
    fn checked(self, expected: (u64, u64)) -> Result<String> {
        let saved = (self.files_new + self.files_changed + self.files_unmodified, self.total_bytes_processed);
        ensure!(
            saved == expected,
            "restic has saved {} files with {} bytes, and not {} with {}; try again",
            saved.0,
            saved.1,
            expected.0,
            expected.1
        );
        Ok(self.snapshot_id)
    }
}

fn store(job: &Job<'_>, restic: &Restic, folder: &Path, arguments: &[&str], view: Option<&View>) -> Result<Summary> {
    let arguments = [&["backup", "--json", "--host", &job.host.pair.cluster], arguments].concat();
    // Have restic print a line every few seconds. At each line, the loop below checks for a failed read.
    let progress = ("RESTIC_PROGRESS_FPS", "0.3");
    // Early garbage collection is worth its cost only near the job's memory limit.
    let limit = format!("{}MiB", job.host.memory_mib() * 3 / 5);
    let variables = [progress, ("GOGC", "100"), ("GOMEMLIMIT", &limit)];
    let mut process = restic.process(None, &arguments).env(variables).folder(folder).start()?;
    let check_reads = || match view.and_then(View::failure) {
        Some(why) => bail!("{why}; see dmesg on {}", host::name()),
        None => Ok(()),
    };
    let mut summary = None;
    for line in (&mut process.output).lines() {
        check_reads()?;
        summary = serde_json::from_str(&line?).ok().or(summary);
    }
    let output = process.finish()?;
    check_reads()?;
    restic::checked(output)?;
    summary.context("restic has not said what it has saved; try again")
}

pub(super) fn note_success(vm: &str, taken: i64) -> Result<()> {
    note::write(&format!("backup-done-{vm}"), &taken.to_string())?;
    // "TIME COUNT OLDEST", once the repository has been listed.
    let name = format!("backup-kept-{vm}");
    if let [_, count, oldest] =
        note::read(&name).split(' ').filter_map(|word| word.parse().ok()).collect::<Vec<i64>>()[..]
    {
        note::write(&name, &format!("{} {} {}", host::now(), count + 1, if count == 0 { taken } else { oldest }))?;
    }
    note::write(&format!("backup-failed-{vm}"), "")
}

/// Removes all temporary volumes and files of a job of any kind, except for the snapshots that the next backup is compared with.
pub(super) fn clean(job: &Job<'_>) -> Result<()> {
    let results =
        [view::unmount(&job.file("view")), thin::release_metadata(), job.remove_leftovers(&base::snapshots(job.vm))];
    results.into_iter().collect()
}
