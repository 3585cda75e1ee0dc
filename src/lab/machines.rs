//! The interface that an engine (`uml`, `qemu`) implements to provide two throw-away machines.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::answers::{Bmc, HypervisorKind, LabProfile};

/// Which of the two machines: `First` is node1, `Second` is node2.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Machine {
    First,
    Second,
}

impl Machine {
    /// Both, in order.
    pub const BOTH: [Machine; 2] = [Machine::First, Machine::Second];

    /// 0 or 1.
    pub fn index(self) -> usize {
        match self {
            Machine::First => 0,
            Machine::Second => 1,
        }
    }
}

/// A network between the two machines. Every engine has both.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Link {
    /// DRBD, OCFS2 and the first cluster link.
    Cluster,
    /// The second cluster link.
    Second,
}

/// How to log in to a machine, as root and with a key that the lab made.
#[derive(Debug, Clone)]
pub struct Login {
    /// Address, as seen from where hapair itself runs (inside the lab's network namespace, if it has one).
    pub host: String,
    /// TCP port of the machine's SSH server.
    pub port: u16,
    /// Private key, mode 0600.
    pub key: PathBuf,
    /// The known_hosts file with both machines' host keys.
    pub known_hosts: PathBuf,
}

/// Specification of the two machines.
#[derive(Debug, Clone)]
pub struct MachineSpec {
    /// Host names, as `uname -n` prints them.
    pub names: [String; 2],
    /// Debian release: `bookworm` or `trixie`.
    pub release: String,
    /// Addresses on [`Link::Cluster`] (IPv4, /24).
    pub cluster: [String; 2],
    /// Addresses on [`Link::Second`] (IPv4, /24).
    pub second: [String; 2],
    /// Size of the partition for DRBD, in MiB.
    pub data_mib: u64,
    /// Leave free space for the DRBD partition instead of creating the partition.
    pub leave_free: bool,
    /// Whether the data disk of a User-Mode Linux machine supports discard.
    pub discards: bool,
    /// Hypervisor that the answers ask for.
    pub hypervisor: HypervisorKind,
    /// Memory that all guests take together, in MiB.
    pub guests_mib: u64,
    /// A saved pair, whose disks and keys the machines get instead of new ones.
    pub saved: Option<PathBuf>,
    /// Give the machines a shared disk and watchdogs, for SBD.
    pub sbd: bool,
    /// Give the machines watchdogs even without the shared disk.
    pub watchdog: bool,
    /// Packages that are in the image already (`--preinstalled`); empty for a fresh machine.
    pub preinstalled: Vec<String>,
    /// Packages that the machines must be able to install from their package source, with all dependencies.
    pub offered: Vec<String>,
    /// Where images and packages are cached between runs.
    pub cache: PathBuf,
    /// Where this run's disks, logs and sockets live; removed by [`Lab::destroy`].
    pub scratch: PathBuf,
}

#[cfg(test)]
impl MachineSpec {
    pub(super) fn sample(cluster: [&str; 2], second: [&str; 2]) -> Self {
        Self {
            names: ["node1".into(), "node2".into()],
            release: "bookworm".into(),
            cluster: cluster.map(Into::into),
            second: second.map(Into::into),
            data_mib: 256,
            leave_free: false,
            discards: false,
            hypervisor: HypervisorKind::Xen,
            sbd: false,
            watchdog: false,
            guests_mib: 0,
            saved: None,
            preinstalled: Vec::new(),
            offered: Vec::new(),
            cache: "/nowhere".into(),
            scratch: "/nowhere".into(),
        }
    }
}

/// What SBD needs: the names of the devices on the machines.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Sbd {
    /// A small, empty disk that both machines share.
    pub disk: String,
    /// A watchdog in each machine.
    pub watchdog: String,
}

/// A third, small machine on the login network. The witness has the same system as a fresh node, and its disk is
/// created when it first starts.
pub trait LabWitness {
    /// How to log in to the witness. The nodes reach the witness at the same address.
    fn login(&self) -> Login;

    /// Powers the witness on, or cuts its power.
    fn set_power(&self, on: bool) -> Result<()>;
}

/// The disks of the machines, for scenarios.
pub trait LabDisks {
    /// Makes every read and write of a machine's data disk fail, or work again.
    fn set_failed(&self, machine: Machine, failed: bool) -> Result<()>;

    /// Gives a machine that is off a new data disk.
    fn replace_data_disk(&self, machine: Machine) -> Result<()>;

    /// Replaces a machine that is off by a fresh one with the same name, addresses and BMC, and a new host key.
    fn replace_machine(&self, machine: Machine) -> Result<()>;

    /// Copies the disks and keys of both machines, which are off, into a folder: see [`MachineSpec::saved`].
    fn save(&self, folder: &Path) -> Result<()>;
}

/// Two running machines.
pub trait Lab: Send {
    /// `uml` or `qemu`.
    fn engine(&self) -> &'static str;

    /// What runs the VMs on these machines.
    fn hypervisor(&self) -> LabProfile;

    /// What this engine can't do, one sentence each, for the reader of the rehearsal's output.
    fn limits(&self) -> Vec<String>;

    /// Path of the DRBD partition on the machines, such as `/dev/sda3` or `/dev/ubdb3`.
    fn data_device(&self) -> String;

    /// Switches a machine on. Returns at once; the caller waits for SSH.
    fn power_on(&mut self, machine: Machine) -> Result<()>;

    /// Cuts the power: the machine stops immediately and can't write anything more.
    fn power_off(&mut self, machine: Machine) -> Result<()>;

    /// Whether the machine's process runs.
    fn is_on(&mut self, machine: Machine) -> bool;

    /// File that receives what the machine prints on its console.
    fn console(&self, machine: Machine) -> &Path;

    /// Cuts a link between the machines, or restores it.
    fn set_link(&mut self, link: Link, up: bool) -> Result<()>;

    /// Cuts the network over which hapair logs in to a machine, or restores it. Neither end is notified, and the pair's links stay up.
    fn set_login(&mut self, _machine: Machine, _up: bool) -> Result<()> {
        anyhow::bail!("the engine {} can't cut only the logins: use --engine uml", self.engine())
    }

    /// The machines' disks. Fails if this engine can't change or save disks.
    fn disks(&self) -> Result<&dyn LabDisks> {
        anyhow::bail!("the engine {} can't change or save its disks: use --engine uml", self.engine())
    }

    /// The witness; `None` if this engine has none.
    fn witness(&self) -> Option<&dyn LabWitness> {
        None
    }

    /// Address and login of each machine's BMC, as the machines see them.
    fn bmcs(&self) -> [Bmc; 2];

    /// A second way to control the machines' power: a power strip with its own power supply. The strip speaks the same
    /// protocol as the BMCs, at different addresses. An engine without a power strip returns the BMCs.
    fn power_strips(&self) -> [Bmc; 2] {
        self.bmcs()
    }

    /// Cuts or restores the power of the power strip's management interface. The machines keep running.
    fn set_power_strips(&mut self, _up: bool) -> Result<()> {
        Ok(())
    }

    /// The shared disk and the watchdogs; `None` if the [`MachineSpec`] didn't ask for them.
    fn sbd(&self) -> Option<Sbd>;

    /// Cuts or restores the power of a machine's BMC. Without power the BMC does not respond, but the machine keeps
    /// running.
    fn set_bmc(&mut self, machine: Machine, up: bool) -> Result<()>;

    /// Marks a machine as broken or repaired. Once a broken machine is off it stays off, although its BMC still accepts
    /// the power-on command.
    fn set_broken(&mut self, machine: Machine, broken: bool);

    /// The power commands that a machine's BMC has executed since it started, in order and in ipmi_sim's words, such as
    /// `set power 0` or `set reset 1`.
    fn power_commands(&self, machine: Machine) -> Vec<String>;

    /// How to log in to a machine.
    fn login(&self, machine: Machine) -> Login;

    /// The time limit from power-on or reboot until SSH responds. Not an estimate of the usual time.
    fn boot_timeout(&self) -> Duration;

    /// Powers both machines off and removes everything that this run created, except the cache.
    ///
    /// # Errors
    /// When something is left behind; says what.
    fn destroy(&mut self) -> Result<()>;
}
