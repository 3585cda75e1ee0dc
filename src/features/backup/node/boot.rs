//! The job that restores a backup into temporary disks, and boots a definition that has no network.

mod watch;

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;

use anyhow::{Context as _, Result, bail};

pub(super) use self::watch::Boot;
use super::host::{self, Host};
use super::job::Job;
use super::pieces::PieceSet;
use super::{busy, fetch, guest, note};
use crate::exit;
use crate::features::backup::manifest::Transfer;
use crate::node::child;
use crate::pair::guest::isolated;
use crate::pair::lvm::{self, POOL};

/// Runs the test boot. The arguments are the time limit in seconds, whether the guest agent must respond, and the
/// volumes. Returns the seconds that the boot took, and how the guest responded. A boot that the guest has not
/// confirmed is an error.
pub(super) fn run(job: &Job<'_>, arguments: &[String]) -> Result<String> {
    let [limit, needs_agent, volumes @ ..] = arguments else { bail!("verify takes SECONDS NEEDS_AGENT VOLUMES") };
    let transfers = Transfer::parse(volumes)?;
    fetch::set_total(job, &transfers);
    let busy = busy::keep_from_pruning(job.host, busy::READ)?;
    job.check_space()?;
    for transfer @ Transfer { target, bytes, .. } in &transfers {
        create(job, target, *bytes).with_context(|| format!("{target} can't be created"))?;
        fetch::run(job, transfer, target, &PieceSet::none(*bytes))?;
        start_tpm_if_state(job, target)?;
    }
    drop(busy);
    let first_disk = &transfers.first().context("there is no volume")?.target;
    let record =
        |kind: &str| note::write_on_both(job.host, &format!("backup-{kind}-{}", job.vm), &host::now().to_string());
    match start(job, first_disk, limit.parse()?, needs_agent == "true")? {
        Boot::Answered { seconds, sign } => record("booted").map(|()| format!("{seconds} {sign}")),
        unconfirmed @ Boot::Unconfirmed { .. } => {
            record("unconfirmed")?;
            bail!("{unconfirmed}")
        }
    }
}

/// Boots the definition that is the job's input, and waits for the guest to respond.
pub(crate) fn start(job: &Job<'_>, first_disk: &str, limit: u64, needs_agent: bool) -> Result<Boot> {
    let copy = isolated::name(job.vm);
    host::remove(Path::new(&isolated::console(&copy)))?;
    let definition = job.file("input").display().to_string();
    let create: &[&str] = if job.host.pair.hypervisor == "xen" {
        &["xl"]
    } else {
        &["timeout", "300", "virsh", "-q", "-c", "qemu:///system"]
    };
    host::run(&[create, &["create", &definition]].concat()).context("the restored guest can't be started")?;
    // Remove the TPM socket: the copy's QEMU has connected, and no other process may.
    host::remove(Path::new(&isolated::tpm_socket(&copy)))?;
    watch::run(job.host, &copy, first_disk, limit, needs_agent)
}

/// Creates a folder and its missing parents, accessible to QEMU's user.
fn open_folder(folder: &Path) -> std::io::Result<()> {
    let missing: Vec<&Path> = folder.ancestors().take_while(|folder| !folder.exists()).collect();
    fs::create_dir_all(folder)?;
    missing.into_iter().try_for_each(|folder| fs::set_permissions(folder, Permissions::from_mode(0o755)))
}

/// Creates a temporary volume or file.
pub(crate) fn create(job: &Job<'_>, target: &str, bytes: u64) -> Result<()> {
    job.record_temporary(&[target.to_owned()])?;
    if let Some((pool, name)) = lvm::split(target) {
        let size = format!("{}b", bytes.next_multiple_of(512));
        return host::run(&[
            "lvcreate",
            "-q",
            "-y",
            "-V",
            &size,
            "--thinpool",
            &format!("{}/{POOL}", lvm::group(pool)),
            "-n",
            name,
        ])
        .map(drop);
    }
    let folder = Path::new(target).parent().context("not a path")?;
    if target.contains("/swtpm/") {
        job.record_temporary(&[folder.parent().context("not a path")?.display().to_string()])?;
        fs::create_dir_all(folder)?;
    }
    open_folder(folder)?;
    Ok(File::create(target)?.set_len(bytes)?)
}

/// Starts swtpm if this volume contains the state of a TPM.
pub(crate) fn start_tpm_if_state(job: &Job<'_>, volume: &str) -> Result<()> {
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
    job.record_temporary(&[link, &folder].map(|path| path.display().to_string()))?;
    open_folder(&folder)?;
    host::remove(link)?;
    symlink(&folder, link)?;
    // A VM from another pair has no copy of these scripts on this node. The templates are used unrendered, so they must
    // not contain variables.
    host::run(&["sh", "-c", include_str!("../../../../templates/vm/apparmor.tera"), "sh", "allow"])?;
    host::run(&["perl", "-e", include_str!("../../../../templates/vm/tpm.pl.tera"), state, &socket, "detach"]).map(drop)
}

pub(crate) fn stop_copy(job: &Job<'_>) -> Result<()> {
    let copy = isolated::name(job.vm);
    if guest::runs_here(job.host, &copy) { guest::run_domain_command(job.host, ["destroy"; 2], &copy) } else { Ok(()) }
}

/// Runs a scheduled test boot through `hapair backup verify`, which chooses the node and the backup.
pub(super) fn scheduled(host: &Host, vm: &str) -> Result<()> {
    let began = host::now();
    let output =
        child::output(&["backup", "verify", vm, "--timeout", "900", "--format", "json"].map(str::to_owned), "")?;
    // If another command holds the lock or the idle node is down, the test can wait until the next night.
    if output.ok() || [exit::LOCKED, exit::UNREACHABLE].map(i32::from).contains(&output.code) {
        return Ok(());
    }
    // A guest without an agent or a serial console can never respond. `status` shows that, but it is not a failure to
    // alert about.
    if note::time(&format!("backup-unconfirmed-{vm}")) >= Some(began) {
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
