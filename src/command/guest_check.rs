//! `hapair guest-check`, run by a timer on each node: probes the node's guests, and records those that have been
//! unresponsive for too long for `hapair status`. The check needs neither the answers nor the other node.

#[cfg(test)]
mod tests;

use std::fs;
use std::net::{TcpStream, ToSocketAddrs as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use serde::{Deserialize, Serialize};

use super::print_message;
use crate::answers::OnHang;
use crate::node::local::Local;
use crate::node::{Cmd, Output, Transport};
use crate::pair::guest_check::{Guest, TABLE, Table};
use crate::pair::{cluster, drbd, health};

const VIRSH: [&str; 4] = ["virsh", "-q", "-c", "qemu:///system"];
const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// The part of a VM's start timeout that the resource agent leaves for this wait.
const LONGEST_WAIT: Duration = Duration::from_secs(120);

/// What earlier checks have seen of one run of a guest. Times are seconds of the node's uptime, which is unaffected by
/// clock changes.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Record {
    /// Identifies the guest's run and the check's target.
    subject: String,
    silent_since: u64,
    /// When the guest was last seen with suspended disk I/O, which is not the guest's fault.
    excused_at: u64,
    has_answered: bool,
}

struct Host<'a> {
    node: &'a dyn Transport,
    /// The folder that contains `proc` and `run`.
    root: &'a Path,
    is_xen: bool,
}

/// Checks all guests that run on this node. With `awaited`, instead waits until that guest responds, provided that
/// another VM starts after it.
pub fn run(awaited: Option<&str>) -> Result<()> {
    let text = fs::read(TABLE).with_context(|| format!("reading {TABLE}, which a node has if a VM has a `check`"))?;
    let table: Table =
        serde_json::from_slice(&text).with_context(|| format!("{TABLE} is damaged; run hapair install"))?;
    let host = Host { node: &Local::new(), root: Path::new("/"), is_xen: table.is_xen };
    let Some(vm) = awaited else { return host.check_all(&table.guests) };
    if let Some(guest) = table.guests.iter().find(|guest| guest.vm == vm && guest.is_awaited) {
        let began = Instant::now();
        while !host.responds(guest) && began.elapsed() < LONGEST_WAIT {
            std::thread::sleep(Duration::from_secs(2));
        }
    }
    Ok(())
}

impl Host<'_> {
    /// Checks the guests in parallel, since each unresponsive guest takes until its timeout.
    fn check_all(&self, guests: &[Guest]) -> Result<()> {
        fs::create_dir_all(self.root.join("run/hapair")).context("creating /run/hapair")?;
        std::thread::scope(|scope| {
            let start =
                |guest| scope.spawn(move || self.check(guest).with_context(|| format!("checking {}", guest.vm)));
            let threads: Vec<_> = guests.iter().map(start).collect();
            threads.into_iter().try_for_each(|thread| thread.join().unwrap_or_else(|it| std::panic::resume_unwind(it)))
        })
    }

    fn check(&self, guest: &Guest) -> Result<()> {
        let (record_path, hung_path) = (self.note_path("check", guest), self.note_path("hung", guest));
        let Some(instance) = self.instance(&guest.vm) else {
            // Usually neither file exists.
            let _ = [record_path, hung_path].map(fs::remove_file);
            return Ok(());
        };
        let (now, subject) = (self.uptime()?, format!("{instance}/{}", guest.check.target));
        let earlier = fs::read(&record_path).ok().and_then(|text| serde_json::from_slice::<Record>(&text).ok());
        let mut record = earlier.filter(|record| record.subject == subject).unwrap_or(Record {
            subject,
            silent_since: now,
            ..Record::default()
        });
        if self.responds(guest) {
            (record.silent_since, record.has_answered) = (now, true);
        } else if self.has_disk(guest, |disk| disk.is_suspended) {
            record.excused_at = now;
        }
        fs::write(record_path, serde_json::to_vec(&record)?)?;
        let silence = now.saturating_sub(record.silent_since);
        if silence < guest.check.timeout {
            let _ = fs::remove_file(hung_path);
            return Ok(());
        }
        fs::write(hung_path, format!("{silence}\n"))?;
        // If the guest has never responded, the check may be misconfigured, and a restart would not help.
        let is_to_blame = record.has_answered
            && now.saturating_sub(record.excused_at) >= guest.check.timeout
            && !self.has_disk(guest, |disk| disk.is_busy);
        // The guest may have been migrated or restarted while the cluster was queried.
        let is_same = || self.instance(&guest.vm).as_ref() == Some(&instance);
        if guest.check.on_hang == OnHang::Restart && is_to_blame && self.would_be_restarted(&guest.vm) && is_same() {
            print_message(&format!(
                "{} has not answered for {silence} s ({}): cutting its power",
                guest.vm, guest.check.target
            ));
            self.cut_power(&guest.vm)?;
        }
        Ok(())
    }

    fn note_path(&self, kind: &str, guest: &Guest) -> PathBuf {
        self.root.join(format!("run/hapair/{kind}-{}", guest.vm))
    }

    fn read(&self, path: &str) -> Option<String> {
        fs::read_to_string(self.root.join(path)).ok()
    }

    fn succeeds(&self, cmd: &Cmd) -> Option<Output> {
        self.node.exec(cmd).ok().filter(Output::ok)
    }

    fn uptime(&self) -> Result<u64> {
        self.read("proc/uptime").and_then(|text| text.split('.').next()?.parse().ok()).context("reading /proc/uptime")
    }

    /// Returns an id that distinguishes this run of a guest from others, or `None` if the guest is paused or does not
    /// run on this node.
    fn instance(&self, vm: &str) -> Option<String> {
        if self.is_xen {
            let list = self.succeeds(&Cmd::read(["xl", "list", vm]))?.text();
            let [_, id, _, _, state, ..] = list.lines().nth(1)?.split_whitespace().collect::<Vec<_>>()[..] else {
                return None;
            };
            return (!state.contains('p')).then(|| id.to_owned());
        }
        // Read libvirt's state files directly, because libvirt itself may be blocked on this guest.
        self.read(&format!("run/libvirt/qemu/{vm}.xml")).filter(|xml| xml.contains("<domstatus state='running'"))?;
        Some(self.read(&format!("run/libvirt/qemu/{vm}.pid"))?.trim().to_owned())
    }

    fn responds(&self, guest: &Guest) -> bool {
        if guest.check.target == "agent" {
            let seconds = ANSWER_WITHIN.as_secs().to_string();
            let ping = ["qemu-agent-command", &guest.vm, "--timeout", &seconds, r#"{"execute":"guest-ping"}"#];
            return self.succeeds(&Cmd::read(VIRSH.into_iter().chain(ping)).timeout(2 * ANSWER_WITHIN)).is_some();
        }
        let mut addresses = guest.check.target.to_socket_addrs().into_iter().flatten();
        addresses.any(|address| TcpStream::connect_timeout(&address, ANSWER_WITHIN).is_ok())
    }

    fn has_disk(&self, guest: &Guest, test: impl Fn(&drbd::Device) -> bool) -> bool {
        let devices = drbd::proc(&self.read("proc/drbd").unwrap_or_default()).devices;
        devices
            .iter()
            .any(|device| device.minor.is_some_and(|it| it % drbd::VOLUME_MINOR_STEP == guest.minor) && test(device))
    }

    /// Whether the cluster would restart the guest after a power-off. An unmanaged guest would stay off, and a guest
    /// that is being stopped or migrated must not be disturbed.
    fn would_be_restarted(&self, vm: &str) -> bool {
        let view = self.succeeds(&Cmd::read(cluster::CRM_MON)).and_then(|output| health::cluster_view(&output).ok());
        let resource = view.iter().flat_map(|view| &view.resources).find(|resource| resource.id == vm);
        resource.is_some_and(|it| it.managed && it.role == "Started" && !it.is_target_stopped())
    }

    fn cut_power(&self, vm: &str) -> Result<()> {
        let tool: &[&str] = if self.is_xen { &["xl"] } else { &VIRSH };
        let destroy = Cmd::write(tool.iter().copied().chain(["destroy", vm])).timeout(Duration::from_secs(60));
        let output = self.node.exec(&destroy)?;
        ensure!(output.ok(), "{} has failed: {}", destroy.shown(), output.errors().trim());
        Ok(())
    }
}
