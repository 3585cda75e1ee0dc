//! The cut-over: shuts the original down, and makes the final copy.
//!
//! Everything that a cut-over does while the guest is off is first rehearsed, by the same code, while the guest still
//! runs. Only then is the original disabled (kept from starting) and asked to shut down. If the host refuses the
//! shutdown, the original is enabled again. The trackers of the last writes need no rehearsal: if they fail, everything
//! is read again.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use roxmltree::Document;

use super::Replica;
use crate::features::backup::node::{base, boot, host};
use crate::features::import::node::qemu;
use crate::features::import::node::qemu::Qemu;
use crate::features::import::node::source::Kind;
use crate::features::import::protocol::why_nothing_starts;
use crate::node::process::Process;
use crate::pair::cluster::CRM_MON;
use crate::pair::guest::isolated;
use crate::pair::health::cluster_view;
use crate::plan::variables::TPM_VOLUME;

impl Replica<'_> {
    pub(crate) fn cut_over(&mut self) -> Result<()> {
        let (source, id) = (self.source, self.guest.id.as_str());
        let is_disabled = source.is_true("is_disabled", id)?;
        if self.is_running()? {
            self.stop_original(self.record.is_tracked && is_disabled)?;
        } else if !is_disabled {
            self.rehearse()?;
            self.record.is_tracked = false;
            self.save()?;
            source.ask(&["disable", id])?;
        }
        self.copy_stopped()?;
        self.copy_firmware_state()
    }

    /// Prepares the original for its shutdown, and shuts it down. `is_resumed` is true if an earlier job has already
    /// prepared the guest, and may have requested the shutdown.
    fn stop_original(&mut self, is_resumed: bool) -> Result<()> {
        let (source, id) = (self.source, self.guest.id.as_str());
        if is_resumed {
            self.rehearse()?;
            return self.shut_down(true);
        }
        if source.is_true("has_snapshots", id)? {
            self.record.basis.clear();
        }
        self.record.is_tracked = false;
        self.save()?;
        // Catching up may take hours, so the rehearsal comes afterwards.
        self.follow()?;
        self.rehearse()?;
        let qemu = self.follow()?;
        // Disable the guest first. Otherwise it could be started again, and the tracked QEMU would not be its last.
        source.ask(&["disable", id])?;
        let tracked = qemu.track(&self.record.basis).and_then(|()| {
            self.record.is_tracked = true;
            self.save()
        });
        tracked.map_err(|why| self.release_original(why))?;
        self.shut_down(false)
    }

    /// Tries everything that follows the shutdown, without changing the original.
    fn rehearse(&self) -> Result<()> {
        let rehearsal = || {
            self.try_disks()?;
            self.copy_firmware_state()?;
            self.try_start()?;
            let cluster = cluster_view(&Process::new(CRM_MON).output()).map_err(|why| anyhow!(why))?;
            if let Some(why) = why_nothing_starts(&cluster) {
                bail!("{why}; run hapair status, which says what helps");
            }
            self.require_awake()
        };
        rehearsal().context("the original was not shut down, because the rehearsal of the cut-over has failed")
    }

    /// Lets libvirt and QEMU set the VM up on this node, with its real definition, disks, bridges and TPM state. The VM stays paused, so
    /// the guest executes nothing: it neither writes, nor appears on the network beside the original.
    fn try_start(&self) -> Result<()> {
        let (job, vm, input) = (self.job, self.job.vm, self.job.file("input"));
        let path = format!("/etc/hapair/vms/{vm}/{vm}.xml");
        let definition = fs::read_to_string(&path).with_context(|| format!("{path} can't be read"))?;
        fs::write(&input, as_test_copy(&definition, vm)?)?;
        if let Some(device) = self.order.target(TPM_VOLUME) {
            // Use a copy of the TPM state: swtpm writes to its state, and could keep the mirror open.
            let copy = isolated::state(vm, TPM_VOLUME);
            boot::create(job, &copy, 0)?;
            fs::write(&copy, fs::read(device)?)?;
            boot::start_tpm_if_state(job, &copy)?;
        }
        let virsh = ["timeout", "300", "virsh", "-q", "-c", "qemu:///system"];
        host::run(&[&virsh[..], &["create", "--paused", &input.to_string_lossy()]].concat())
            .map_err(|why| anyhow!("{vm} would not start on {}: {why}; change that in the original", host::name()))?;
        boot::stop_copy(job)?;
        // Clean up right away, because the real VM will use the same folder for its TPM socket.
        job.remove_leftovers(&base::snapshots(vm))
    }

    /// Fails if the guest is paused or suspended, since it would not react to its power button.
    fn require_awake(&self) -> Result<()> {
        // A guest that is off has no QEMU to query.
        let state = (self.source.kind != Kind::Esxi).then(|| qemu::run_state(self.source, self.guest).ok()).flatten();
        match state.as_deref() {
            None | Some("running" | "shutdown") => Ok(()),
            Some(state) => {
                bail!("its state is `{state}`, so it would not shut down; resume it on {}", self.source.name)
            }
        }
    }

    /// Asks the original to shut down, and waits until it is off.
    fn shut_down(&self, is_resumed: bool) -> Result<()> {
        let (source, id, limit) = (self.source, self.guest.id.as_str(), self.order.timeout);
        let began = Instant::now();
        let asked = host::succeeded("the request", &source.output(&["shut_down", id, &limit.to_string()])?);
        while self.is_running()? {
            let refusal = match &asked {
                Err(why) => why.to_string(),
                Ok(_) if source.kind == Kind::Proxmox => host::one_line(&source.ask(&["refusal", id])?),
                Ok(_) => String::new(),
            };
            // On a timeout, the guest may still be shutting down, so it stays disabled. Otherwise everything would have
            // to be read again.
            ensure!(
                began.elapsed().as_secs() < limit,
                "the original still runs after {limit} s, and is kept from starting again{}; shut it down from inside and repeat \
                 the command, or give up with --discard, which runs `{}` there",
                if refusal.is_empty() { String::new() } else { format!(" ({refusal})") },
                source.enable_command(id)
            );
            // A repeated request may be refused merely because the first request is still in progress.
            if !refusal.is_empty() && !is_resumed && self.is_running()? {
                let next = "correct that there, and repeat the command";
                return Err(self.release_original(anyhow!("{} refuses the shutdown: {refusal}; {next}", source.name)));
            }
            std::thread::sleep(Duration::from_millis(300));
        }
        Ok(())
    }

    /// Reverts the changes to an original that has not received a shutdown request, and adds the outcome to the error.
    fn release_original(&self, why: anyhow::Error) -> anyhow::Error {
        let (source, id) = (self.source, self.guest.id.as_str());
        if source.enable(id).is_err() {
            return why.context(format!(
                "the original runs on, but can't start again before `{}`",
                source.enable_command(id)
            ));
        }
        // If this fails, the next job removes the leftover tracker.
        let _ = Qemu::attach(source, self.guest).and_then(|qemu| qemu.untrack());
        why.context("the original runs on as before")
    }
}

/// Returns the definition under the name of a test copy, which is always destroyed when the job ends.
fn as_test_copy(definition: &str, vm: &str) -> Result<String> {
    let (document, copy) = (Document::parse(definition)?, isolated::name(vm));
    let name = document.root_element().children().find(|node| node.has_tag_name("name"));
    let mut text = definition.to_owned();
    text.replace_range(name.context("the definition has no <name>")?.range(), &format!("<name>{copy}</name>"));
    Ok(text.replace(&isolated::tpm_socket(vm), &isolated::tpm_socket(&copy)))
}
