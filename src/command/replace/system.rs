//! The installation of Debian on a replacement machine that was booted from hapair's image.

use std::net::Ipv4Addr;
use std::ops::ControlFlow;

use anyhow::{Context as _, Result};

use crate::answers::load::net;
use crate::answers::system::VM_DEVICE;
use crate::answers::{Connection, edit};
use crate::command::operation::Options;
use crate::command::{install, print_message, system};
use crate::exit;
use crate::node::At;
use crate::pair::device::bytes;
use crate::pair::facts::{Depth, Facts};
use crate::plan::action::system_disks::vm_space;
use crate::run::failure::refused;
use crate::run::setup::Setup;

/// The system of a new machine that was booted from hapair's image.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(next_help_heading = "For a machine that was booted from hapair's image")]
pub struct NewSystem {
    /// Install Debian on the disk with this serial number; give two for RAID 1. hapair asks for the machine's one-time code
    #[arg(long, value_name = "SERIAL")]
    system_disk: Vec<String>,
    /// Allow the data on a system disk to be destroyed; can be repeated
    #[arg(long, value_name = "SERIAL", requires = "system_disk")]
    erase_system_disk: Vec<String>,
    /// The address that the machine's console shows [default: the node's address]
    #[arg(long, value_name = "ADDRESS", requires = "system_disk")]
    live_address: Option<Ipv4Addr>,
    /// A network interface of the new system; can be repeated [default: the node's `interfaces`]
    #[arg(long, value_name = "NAME=ADDRESS/PREFIX[,GATEWAY]", requires = "system_disk", value_parser = interface)]
    interface: Vec<Vec<(&'static str, String)>>,
}

/// The keys and values of an item of `interfaces`.
fn interface(text: &str) -> Result<Vec<(&'static str, String)>, String> {
    let (name, rest) = text.split_once('=').ok_or("write it like eno1=192.0.2.2/24,192.0.2.254")?;
    let values = [name].into_iter().chain(rest.splitn(2, ',')).map(str::to_owned);
    net::interface(name).map(|_| ["name", "address", "gateway"].into_iter().zip(values).collect())
}

impl NewSystem {
    pub(super) fn is_set(&self) -> bool {
        !self.system_disk.is_empty()
    }

    /// Returns the answers text with the new system. Unless `--device` follows, the rest of the system disks stores the VMs.
    pub(super) fn apply(&self, at: At, text: &str) -> Result<String> {
        let (mut text, path) = (text.to_owned(), |key: &str| format!("nodes[{}].{key}", at.index()));
        if !self.is_set() {
            return Ok(text);
        }
        let old = ["system_disks", "erase_system_disks", "volume_group", "erase", "login_user", "initial_ssh"];
        for key in old.into_iter().chain((!self.interface.is_empty()).then_some("interfaces")).map(path) {
            if edit::find(&text, &key).is_some() {
                text = edit::remove_key(&text, &key)?;
            }
        }
        for (key, serials) in [("system_disks", &self.system_disk), ("erase_system_disks", &self.erase_system_disk)] {
            for (index, serial) in serials.iter().enumerate() {
                text = edit::set(&text, &path(&format!("{key}[{index}]")), serial)?;
            }
        }
        for (index, values) in self.interface.iter().enumerate() {
            for (key, value) in values {
                text = edit::set(&text, &path(&format!("interfaces[{index}].{key}")), value)?;
            }
        }
        edit::set(&text, &path("device"), VM_DEVICE)
    }

    /// Installs the system unless the machine already runs it. Continues with the answers that have the machine's host key.
    pub(super) fn install(
        &self,
        next: Setup,
        at: At,
        command: &str,
        options: &Options<'_>,
    ) -> Result<ControlFlow<u8, Setup>> {
        let name = next.answers.nodes[at].name.clone();
        if options.dry_run {
            let disks = self.system_disk.join(" and ");
            print_message(&format!(
                "Debian would be installed on {disks}. Then all data would be copied to {name}, which would be fenced once."
            ));
            return Ok(ControlFlow::Break(exit::DONE));
        }
        let live =
            self.live_address.map(|it| Connection::Ssh { user: "root".to_owned(), host: it.to_string(), port: None });
        // The live system's address is not stored, because the machine loses it with the reboot.
        let prepared = |setup: Setup| -> Result<Setup> {
            let mut setup = system::with_noted_key(setup, at)?;
            setup.answers.nodes[at].initial_ssh.clone_from(&live);
            Ok(setup)
        };
        let mut next = prepared(next)?;
        if next.try_logins()?[at].is_some() {
            let node = &next.answers.nodes[at];
            let target =
                next.target_of(live.as_ref().unwrap_or(&node.ssh)).context("run this command on another machine")?;
            system::log_in(&next, node, &target)?;
            next = prepared(next.edited(next.text()?, None)?)?;
        }
        let (facts, _) = next.read(&next.connect(false)?, Depth::Whole)?;
        if facts[at].is_live {
            self.check_size(&next, &facts, at)?;
            let steps = Some(vec!["system-start".to_owned()]);
            let run = install::Run { steps, with_needs: true, ..install::Run::whole(command, options.clone()) };
            let code = install::run(&next, &run)?;
            if code != exit::DONE {
                return Ok(ControlFlow::Break(code));
            }
        }
        Ok(ControlFlow::Continue(next.edited(next.text()?, None)?))
    }

    /// Refuses system disks that would leave less space for the VMs than the peer has, before they are erased.
    fn check_size(&self, setup: &Setup, facts: &[Facts; 2], at: At) -> Result<()> {
        let (answers, peer) = (&setup.answers, &setup.answers.nodes[at.peer()]);
        let disks = facts[at].disks.iter().filter(|disk| self.system_disk.contains(&disk.serial));
        let system = answers.system.as_ref().filter(|_| answers.nodes[at].device == VM_DEVICE);
        let new = disks.map(|disk| disk.bytes).min().zip(system).map(|(disk, system)| vm_space(disk, system.size_mib));
        if let Some((new, old)) = new.zip(facts[at.peer()].size(&peer.device, answers.storage.create))
            && new < old - old / 100
        {
            let what =
                format!("the system would leave {} for the VMs, but {} has {}", bytes(new), peer.name, bytes(old));
            return Err(refused(
                Some(&answers.nodes[at].name),
                what,
                "use larger disks, or name another disk with --device",
            )
            .into());
        }
        Ok(())
    }
}
