//! The job that restores a backup into temporary disks, and boots a definition that has no network.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};

use super::host::{self, Host};
use super::job::Job;
use super::pieces::PieceSet;
use super::{busy, fetch, guest, note, reader, thin};
use crate::exit;
use crate::node::child;
use crate::pair::backup::manifest::Transfer;
use crate::pair::drbd::Role;
use crate::pair::guest::isolated;
use crate::pair::lvm::{GROUP, POOL};

/// The arguments are the seconds that the guest gets, whether it has to show an agent, and the volumes. Returns the seconds that it has
/// taken, and the sign of life.
pub(super) fn run(job: &Job<'_>, arguments: &[String]) -> Result<String> {
    let [limit, needs_agent, volumes @ ..] = arguments else { bail!("verify takes SECONDS NEEDS_AGENT VOLUMES") };
    let transfers = Transfer::parse(volumes)?;
    fetch::expect(job, &transfers);
    let busy = busy::keep_from_pruning(job.host, busy::READ)?;
    job.check_space()?;
    for transfer @ Transfer { target, bytes, .. } in &transfers {
        create(job, target, *bytes).with_context(|| format!("{target} can't be created"))?;
        fetch::run(job, transfer, target, &PieceSet::none(*bytes))?;
        start_tpm_if_state(job, target)?;
    }
    drop(busy);
    let first_disk = &transfers.first().context("there is no volume")?.target;
    let result = start(job, first_disk, limit.parse()?, needs_agent == "true")?;
    note::write_on_both(job.host, &format!("backup-booted-{}", job.vm), &host::now().to_string())?;
    Ok(result)
}

/// Boots the definition that is the job's input, and waits for a sign of life.
pub(super) fn start(job: &Job<'_>, first_disk: &str, limit: u64, needs_agent: bool) -> Result<String> {
    let copy = isolated::name(job.vm);
    host::remove(Path::new(&isolated::console(&copy)))?;
    let definition = job.file("input").display().to_string();
    let create: &[&str] = if job.host.pair.hypervisor == "xen" {
        &["xl"]
    } else {
        &["timeout", "300", "virsh", "-q", "-c", "qemu:///system"]
    };
    host::run(&[create, &["create", &definition]].concat()).context("the restored guest can't be started")?;
    // Its QEMU has connected, and no other one may.
    host::remove(Path::new(&isolated::tpm_socket(&copy)))?;
    watch(job.host, &copy, first_disk, limit, needs_agent)
}

/// QEMU's user has to get there.
fn open_folder(folder: &Path) -> std::io::Result<()> {
    let missing: Vec<&Path> = folder.ancestors().take_while(|folder| !folder.exists()).collect();
    fs::create_dir_all(folder)?;
    missing.into_iter().try_for_each(|folder| fs::set_permissions(folder, Permissions::from_mode(0o755)))
}

/// A temporary volume or file.
pub(super) fn create(job: &Job<'_>, target: &str, bytes: u64) -> Result<()> {
    job.temporary(&[target.to_owned()])?;
    if let Some(name) = thin::name_of(target) {
        let size = format!("{}b", bytes.next_multiple_of(512));
        return host::run(&["lvcreate", "-q", "-y", "-V", &size, "--thinpool", &format!("{GROUP}/{POOL}"), "-n", name])
            .map(drop);
    }
    let folder = Path::new(target).parent().context("not a path")?;
    if target.contains("/swtpm/") {
        job.temporary(&[folder.parent().context("not a path")?.display().to_string()])?;
        fs::create_dir_all(folder)?;
    }
    open_folder(folder)?;
    Ok(File::create(target)?.set_len(bytes)?)
}

/// If this volume is the state of a TPM.
pub(super) fn start_tpm_if_state(job: &Job<'_>, volume: &str) -> Result<()> {
    if volume.ends_with(".17") {
        start_tpm(job, &isolated::name(job.vm), volume).context("swtpm does not start")?;
    }
    Ok(())
}

fn start_tpm(job: &Job<'_>, copy: &str, state: &str) -> Result<()> {
    let socket = isolated::tpm_socket(copy);
    let link = Path::new(&socket).parent().context("not a path")?;
    let definition = fs::read_to_string(job.file("input"))?;
    let folder = link.with_file_name(isolated::profile(&definition).context("the copy has no UUID")?);
    job.temporary(&[link, &folder].map(|path| path.display().to_string()))?;
    open_folder(&folder)?;
    host::remove(link)?;
    symlink(&folder, link)?;
    // A VM of another pair has no copy of these scripts here. They are not rendered, so they must stay without variables.
    host::run(&["sh", "-c", include_str!("../../templates/vm/apparmor.tera"), "sh", "allow"])?;
    host::run(&["perl", "-e", include_str!("../../templates/vm/tpm.pl.tera"), state, &socket, "detach"]).map(drop)
}

/// Changes with each write to a disk.
fn writes(disk: &str) -> Option<String> {
    let real = fs::canonicalize(disk).ok()?;
    match real.strip_prefix("/dev") {
        Ok(device) => Some(
            fs::read_to_string(Path::new("/sys/block").join(device).join("stat"))
                .ok()?
                .split_whitespace()
                .nth(6)?
                .to_owned(),
        ),
        Err(_) => Some(format!("{:?}", real.metadata().ok()?.modified().ok()?)),
    }
}

fn watch(host: &Host, copy: &str, disk: &str, limit: u64, needs_agent: bool) -> Result<String> {
    let (began, console) = (Instant::now(), isolated::console(copy));
    let lost = || reader::drbd().devices.iter().filter(|it| it.peer_role == Role::Unknown).count();
    let (mut last, mut rounds, lost_before) = (writes(disk), 0, lost());
    for second in 1_u64.. {
        std::thread::sleep(Duration::from_secs(1));
        // A takeover needs the memory of the copy.
        ensure!(
            lost() <= lost_before,
            "{} was lost meanwhile, so the test has given way to its VMs; see hapair status",
            host.peer
        );
        if second % 5 != 0 {
            continue;
        }
        let (seconds, now) = (began.elapsed().as_secs(), writes(disk));
        ensure!(
            guest::runs_here(host, copy),
            "the restored guest has crashed, rebooted or powered off after {seconds} s"
        );
        rounds += u32::from(now != last);
        last = now;
        let sign = if guest::has_agent(copy) {
            "its guest agent has started"
        } else if fs::read(&console).is_ok_and(|text| String::from_utf8_lossy(&text).contains(" login: ")) {
            "its console shows a login prompt"
        // A boot loader may write once. A system that runs does so again and again.
        } else if rounds >= 4 && !needs_agent {
            "it keeps writing to its disk"
        } else if seconds < limit {
            continue;
        } else {
            break;
        };
        return Ok(format!("{seconds} {sign}"));
    }
    bail!(
        "the restored guest shows no sign of a running system after {limit} s; give it longer with --timeout, or read {console} on {}",
        host::name()
    )
}

pub(super) fn stop_copy(job: &Job<'_>) -> Result<()> {
    let copy = isolated::name(job.vm);
    if guest::runs_here(job.host, &copy) { guest::order(job.host, ["destroy"; 2], &copy) } else { Ok(()) }
}

/// The test that the schedule asks for. It is the user's command, which chooses the node and the backup.
pub(super) fn scheduled(host: &Host, vm: &str) -> Result<()> {
    let output = child::output(&["backup", "verify", vm, "--timeout", "900", "--format", "json"].map(str::to_owned))?;
    // Somebody else is at work, and the next night will do.
    if output.ok() || output.code == i32::from(exit::LOCKED) {
        return Ok(());
    }
    let what = |line: &str| Some(serde_json::from_str::<serde_json::Value>(line).ok()?["what"].as_str()?.to_owned());
    let said = || {
        output
            .errors()
            .lines()
            .find_map(|line| line.strip_prefix("hapair: "))
            .unwrap_or("it was interrupted")
            .to_owned()
    };
    let why = output.text().lines().rev().find_map(what).unwrap_or_else(said);
    note::write_on_both(host, &format!("backup-unbooted-{vm}"), &format!("{} {why}", host::now()))?;
    bail!("{vm}: {why}")
}
