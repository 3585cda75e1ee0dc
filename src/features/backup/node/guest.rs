//! Quiesces a guest for its snapshots, and resumes it.

use std::fs;
use std::path::Path;

use anyhow::{Result, bail};

use super::host::{self, Host};
use super::vm::Vm;
use crate::features::backup::protocol::PROGRAM;
use crate::node::process::Process;

/// After this many seconds, a timer resumes the guest, whatever has happened to the job.
pub(super) const LONGEST_HOLD: i64 = 60;

/// The suffix of [`hold`]'s result if the guest has to be resumed afterwards.
pub(super) const HELD: &str = " held";

pub(super) fn runs_here(host: &Host, domain: &str) -> bool {
    match host.pair.hypervisor.as_str() {
        "kvm" => Path::new(&format!("/run/libvirt/qemu/{domain}.pid")).exists(),
        "xen" => Process::new(["xl", "domid", domain]).output().ok(),
        _ => false,
    }
}

/// Whether libvirt's state file of a running domain contains `text`. Reading the file needs no connection to libvirt.
fn state_has(domain: &str, text: &str) -> bool {
    fs::read_to_string(format!("/run/libvirt/qemu/{domain}.xml")).is_ok_and(|state| state.contains(text))
}

pub(super) fn has_agent(domain: &str) -> bool {
    state_has(domain, "org.qemu.guest_agent.0' state='connected'")
}

fn virsh(command: &str, domain: &str) -> Result<String> {
    host::run(&["timeout", "-k", "2", "40", "virsh", "-q", "-c", "qemu:///system", command, "--domain", domain])
}

/// Runs a command on a domain, using the command's libvirt or xl name according to the hypervisor.
pub(super) fn run_domain_command(host: &Host, [libvirt, xl]: [&str; 2], domain: &str) -> Result<()> {
    if host.pair.hypervisor == "xen" { host::run(&["xl", xl, domain]) } else { virsh(libvirt, domain) }.map(drop)
}

/// The path of the file that records what has been done to the guest.
fn mark(vm: &str) -> String {
    format!("/run/hapair/backup-held-{vm}")
}

/// Quiesces a guest. Returns `frozen`, `running` (no guest agent), or an empty string if the guest does not run on this
/// node. A guest with several volumes is also paused, so that all snapshots are from the same moment. Suspending the
/// volumes instead would make lvcreate damage the pool's metadata.
pub(super) fn hold(host: &Host, vm: &Vm) -> Result<String> {
    let name = vm.name.as_str();
    if !runs_here(host, name) {
        return Ok(String::new());
    }
    // First resume a guest that an earlier job has left paused, so that it is not mistaken for one that the user has
    // paused.
    let _ = unhold(host, name);
    let freezes = host.pair.freeze && has_agent(name);
    let pauses = vm.volumes.len() > 1 && !state_has(name, "<domstatus state='paused'");
    if !freezes && !pauses {
        return Ok("running".to_owned());
    }
    let how = format!("{}{}", if freezes { "freeze" } else { "" }, if pauses { "+pause" } else { "" });
    fs::create_dir_all("/run/hapair")?;
    fs::write(mark(name), format!("{how}\n"))?;
    // The timer resumes the guest if the node that runs the backup dies.
    let (unit, first) = (format!("--unit=hapair-unhold-{name}.service"), format!("--on-active={LONGEST_HOLD}"));
    let timer = [
        "systemd-run",
        "--quiet",
        "--collect",
        &unit,
        &first,
        "--on-unit-inactive=20",
        "--timer-property=AccuracySec=1s",
    ];
    host::run(&[&timer[..], &[PROGRAM, "unhold", name]].concat())?;
    let is_frozen = freezes && virsh("domfsfreeze", name).is_ok();
    if pauses {
        // Record the pause, so that `hapair status` does not report it as a fault.
        fs::write(format!("/run/hapair/backup-paused-{name}"), format!("{}\n", host::now()))?;
        run_domain_command(host, ["suspend", "pause"], name)?;
    }
    if !Path::new(&mark(name)).exists() {
        wake(host, name, &how)?;
        bail!("it has taken more than {LONGEST_HOLD} s");
    }
    Ok(format!("{}{HELD}", if is_frozen { "frozen" } else { "running" }))
}

/// Undoes [`hold`], even if the guest has migrated in the meantime. The timer retries until this succeeds.
pub(super) fn unhold(host: &Host, vm: &str) -> Result<()> {
    let Ok(how) = fs::read_to_string(mark(vm)) else { return Ok(()) };
    if runs_here(host, vm) {
        wake(host, vm, how.trim())?;
    } else {
        host::succeeded("ssh", &host.ask_peer(&["wake", vm, how.trim()]))?;
    }
    host::remove(Path::new(&mark(vm)))?;
    let _ = host::run(&["systemctl", "stop", &format!("hapair-unhold-{vm}.timer")]);
    Ok(())
}

pub(super) fn wake(host: &Host, vm: &str, how: &str) -> Result<()> {
    if !runs_here(host, vm) {
        return Ok(());
    }
    if how.ends_with("pause") && (host.pair.hypervisor == "xen" || virsh("domstate", vm)? == "paused") {
        run_domain_command(host, ["resume", "unpause"], vm)?;
    }
    if how.starts_with("freeze") {
        virsh("domfsthaw", vm)?;
    }
    Ok(())
}
