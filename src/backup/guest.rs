//! Makes a guest hold still for its snapshots, and lets it go on.

use std::fs;
use std::path::Path;

use anyhow::{Result, bail};

use super::host::{self, Host};
use super::vm::Vm;
use crate::node::process::Process;
use crate::pair::backup::PROGRAM;

/// After so many seconds a timer lets the guest go on, whatever has become of the job.
pub(super) const LONGEST_HOLD: i64 = 60;

/// The last word of [`hold`] if something has to be taken back.
pub(super) const HELD: &str = " held";

pub(super) fn runs_here(host: &Host, domain: &str) -> bool {
    match host.pair.hypervisor.as_str() {
        "kvm" => Path::new(&format!("/run/libvirt/qemu/{domain}.pid")).exists(),
        "xen" => Process::new(["xl", "domid", domain]).output().ok(),
        _ => false,
    }
}

/// Whether libvirt's state of a running domain has this text. Reading that takes no connection.
fn state_has(domain: &str, text: &str) -> bool {
    fs::read_to_string(format!("/run/libvirt/qemu/{domain}.xml")).is_ok_and(|state| state.contains(text))
}

pub(super) fn has_agent(domain: &str) -> bool {
    state_has(domain, "org.qemu.guest_agent.0' state='connected'")
}

fn virsh(command: &str, domain: &str) -> Result<String> {
    host::run(&["timeout", "-k", "2", "40", "virsh", "-q", "-c", "qemu:///system", command, "--domain", domain])
}

/// A command that libvirt and xl both have, under these names.
pub(super) fn order(host: &Host, [libvirt, xl]: [&str; 2], domain: &str) -> Result<()> {
    if host.pair.hypervisor == "xen" { host::run(&["xl", xl, domain]) } else { virsh(libvirt, domain) }.map(drop)
}

/// Says what has been done to the guest.
fn mark(vm: &str) -> String {
    format!("/run/hapair/backup-held-{vm}")
}

/// Returns `frozen` or `running` (no guest agent), and nothing if the guest does not run here. With several volumes it is also paused, so
/// that all snapshots are of one moment. Suspending the volumes instead would make lvcreate damage the pool's metadata.
pub(super) fn hold(host: &Host, vm: &Vm) -> Result<String> {
    let name = vm.name.as_str();
    if !runs_here(host, name) {
        return Ok(String::new());
    }
    // One that an earlier job has left paused is not paused by the user.
    let _ = unhold(host, name);
    let freezes = host.pair.freeze && has_agent(name);
    let pauses = vm.volumes.len() > 1 && !state_has(name, "<domstatus state='paused'");
    if !freezes && !pauses {
        return Ok("running".to_owned());
    }
    let how = format!("{}{}", if freezes { "freeze" } else { "" }, if pauses { "+pause" } else { "" });
    fs::create_dir_all("/run/hapair")?;
    fs::write(mark(name), format!("{how}\n"))?;
    // The timer is for the case that the node which does the backup dies.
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
        // So that `hapair status` does not take it for a fault.
        fs::write(format!("/run/hapair/backup-paused-{name}"), format!("{}\n", host::now()))?;
        order(host, ["suspend", "pause"], name)?;
    }
    if !Path::new(&mark(name)).exists() {
        wake(host, name, &how)?;
        bail!("it has taken more than {LONGEST_HOLD} s");
    }
    Ok(format!("{}{HELD}", if is_frozen { "frozen" } else { "running" }))
}

/// Ends that, also for a guest that has moved meanwhile. The timer tries again until it has worked.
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
        order(host, ["resume", "unpause"], vm)?;
    }
    if how.starts_with("freeze") {
        virsh("domfsthaw", vm)?;
    }
    Ok(())
}
