//! How the wizard accesses the machines, before there is a plan and before they have names.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, Result};

use super::review::Review;
use crate::answers::design::Design;
use crate::answers::{Connection, load};
use crate::diagnosis::preflight::asked;
use crate::node::host_key::{self, HostKey, KeyStatus};
use crate::node::live::{self, Banner, Code};
use crate::node::local::Local;
use crate::node::ssh::Ssh;
use crate::node::target::Target;
use crate::node::{At, Cmd, Output, ReadOnly, Transport, TransportError, login};
use crate::pair::facts::{self, Facts};
use crate::pair::fencing::redfish;
use crate::pair::network::cable::{self, Cable};
use crate::plan::action::system_disks::{Inspection, Loss};
use crate::run::config::store::Replica;
use crate::run::setup::{GlobalOptions, Setup};
use crate::terminal;

/// The account that gets the user's SSH key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Account {
    /// The account that logs in.
    Own,
    /// Root, by su or sudo.
    Root,
}

/// The power control protocol that a BMC supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// IPMI over LAN, which needs far fewer packages and no certificate.
    Ipmi,
    /// Only Redfish.
    Redfish,
    /// The BMC answers neither protocol.
    Unknown,
}

/// The wizard's operations on the machines. Only [`Machines::copy_key`], [`Machines::log_in_with_code`] and [`Machines::find_cables`] change anything
/// on a machine, and only after the user has agreed. A search on interfaces that are already up changes nothing.
pub trait Machines {
    /// Whether a machine's host key is known.
    fn check_host_key(&mut self, reach: &Connection) -> Result<KeyStatus, TransportError>;

    /// Saves the host key that the user has verified.
    fn accept(&mut self, reach: &Connection, key: &HostKey) -> Result<(), TransportError>;

    /// Logs in and runs `true` as root.
    fn log_in(&mut self, reach: &Connection) -> Result<Output, TransportError>;

    /// Whether the user has no SSH key to copy yet, so that one has to be created.
    fn lacks_key(&self, reach: &Connection) -> bool;

    /// The user's public SSH key or its file, for logging in to a VM.
    fn own_key(&self) -> Option<String>;

    /// Logs in with a password and copies the user's SSH key to the account `to`. Creates a key first if there is none.
    fn copy_key(&mut self, reach: &Connection, to: Account) -> Result<()>;

    /// Whether the machine runs hapair's live system.
    fn is_live(&self, reach: &Connection) -> bool;

    /// Verifies a live system with its one-time code, and installs the user's SSH key there. Returns the host key's fingerprint.
    fn log_in_with_code(&mut self, reach: &Connection, code: &Code) -> Result<String>;

    /// What the installation of a system would destroy on the live system's disk with this serial number.
    fn inspect_disk(&mut self, reach: &Connection, serial: &str) -> Option<Loss>;

    /// Detects the protocol of the BMC at `address`, by probing from the machine `from` without a password.
    fn probe_bmc(&mut self, from: &Connection, address: &str) -> Protocol;

    /// The certificate fingerprint of the Redfish BMC at `HOST[:PORT]`; `None` if the machine `from` already trusts the
    /// certificate, or gets no answer.
    fn bmc_fingerprint(&mut self, from: &Connection, address: &str) -> Option<String>;

    /// The design that an existing install or the platform imposes on a machine; `None` if any design is possible.
    fn design(&mut self, reach: &Connection) -> Option<Design>;

    /// Finds out which of these network interfaces are connected to each other.
    fn find_cables(
        &mut self,
        reaches: [&Connection; 2],
        cards: &[Vec<String>; 2],
    ) -> Result<Vec<Cable>, TransportError>;

    /// Inspects both machines at the same time, with one round trip each.
    ///
    /// # Errors
    /// The index of the first machine that can't be inspected, and why.
    fn survey(&mut self, reaches: [&Connection; 2]) -> Result<[Facts; 2], (usize, String)>;

    /// Checks both machines against the whole plan. `facts`: the result of [`Machines::survey`].
    fn review(&mut self, setup: &Setup, facts: [Facts; 2]) -> Result<Review>;
}

/// Real machines, reached over SSH or locally.
pub struct RealMachines {
    global_options: GlobalOptions,
    /// Stores the accepted host keys until the pair has a name, and so a state folder of its own.
    folder: tempfile::TempDir,
    open: BTreeMap<String, Arc<dyn Transport>>,
}

impl RealMachines {
    /// Does not connect yet.
    pub fn new(global_options: GlobalOptions) -> Result<Self> {
        let folder = tempfile::Builder::new()
            .prefix("hapair-")
            .tempdir()
            .context("creating a temporary folder for host keys")?;
        Ok(Self { global_options, folder, open: BTreeMap::new() })
    }

    fn target(&self, reach: &Connection) -> Option<Target> {
        self.global_options.target(reach, self.folder.path().join("known_hosts"))
    }

    fn writable(&mut self, reach: &Connection) -> Arc<dyn Transport> {
        let target = self.target(reach);
        let connect = || -> Arc<dyn Transport> {
            match target {
                None => Arc::new(Local::new().sudo(!rustix::process::geteuid().is_root())),
                Some(target) => Arc::new(Ssh::new(target)),
            }
        };
        Arc::clone(self.open.entry(format!("{reach:?}")).or_insert_with(connect))
    }

    fn transport(&mut self, reach: &Connection) -> impl Transport + use<> {
        ReadOnly(self.writable(reach))
    }
}

impl Machines for RealMachines {
    fn check_host_key(&mut self, reach: &Connection) -> Result<KeyStatus, TransportError> {
        self.target(reach).map_or(Ok(KeyStatus::Known), |target| host_key::key_status(&target))
    }

    fn accept(&mut self, reach: &Connection, key: &HostKey) -> Result<(), TransportError> {
        self.target(reach).map_or(Ok(()), |target| host_key::accept(&target.known_hosts, key))
    }

    fn log_in(&mut self, reach: &Connection) -> Result<Output, TransportError> {
        self.transport(reach).exec(&Cmd::read(["true"]))
    }

    fn lacks_key(&self, reach: &Connection) -> bool {
        self.target(reach).is_some_and(|target| !login::has_key(&target))
    }

    fn own_key(&self) -> Option<String> {
        let usual = ["ed25519", "ecdsa", "rsa"].map(|kind| format!("~/.ssh/id_{kind}.pub"));
        usual.into_iter().find(|path| load::public_keys(path).is_ok())
    }

    fn copy_key(&mut self, reach: &Connection, to: Account) -> Result<()> {
        let Some(mut target) = self.target(reach) else { return Ok(()) };
        // ssh asks for the password itself, and needs the terminal in its normal state.
        terminal::restore();
        if !login::has_key(&target) {
            target.key = Some(login::make_key()?);
        }
        if to == Account::Root { login::copy_key_to_root(&target) } else { login::copy_key(&target) }
    }

    fn is_live(&self, reach: &Connection) -> bool {
        self.target(reach).map_or_else(|| Path::new(live::MARKER).exists(), |target| Banner::of(&target).is_some())
    }

    fn log_in_with_code(&mut self, reach: &Connection, code: &Code) -> Result<String> {
        Ok(live::log_in(&self.target(reach).context("this machine needs no code")?, code)?.fingerprint)
    }

    fn inspect_disk(&mut self, reach: &Connection, serial: &str) -> Option<Loss> {
        Inspection::new(&self.transport(reach).exec(&Inspection::read(serial)).ok()?).loss(serial)
    }

    fn probe_bmc(&mut self, from: &Connection, address: &str) -> Protocol {
        let node = self.transport(from);
        if node.exec(&asked::ping_bmc(address)).is_ok_and(|output| output.line().ends_with(" yes")) {
            return Protocol::Ipmi;
        }
        let is_redfish = node.exec(&redfish::probe(address, false)).is_ok_and(|it| redfish::is_service(&it));
        if is_redfish { Protocol::Redfish } else { Protocol::Unknown }
    }

    fn bmc_fingerprint(&mut self, from: &Connection, address: &str) -> Option<String> {
        redfish::untrusted_fingerprint(&self.transport(from).exec(&redfish::probe(address, true)).ok()?)
    }

    fn design(&mut self, reach: &Connection) -> Option<Design> {
        Replica::parse(&self.transport(reach).exec(&Replica::read(false)).ok()?).design()
    }

    fn find_cables(
        &mut self,
        reaches: [&Connection; 2],
        cards: &[Vec<String>; 2],
    ) -> Result<Vec<Cable>, TransportError> {
        let [first, second] = reaches.map(|reach| self.writable(reach));
        cable::find([&*first, &*second], cards)
    }

    fn survey(&mut self, reaches: [&Connection; 2]) -> Result<[Facts; 2], (usize, String)> {
        let transports = reaches.map(|reach| self.transport(reach));
        let reads = facts::reads();
        let [left, right] = At::both(|at| transports[at].exec_all(&reads));
        let of = |n: usize, outputs: Result<Vec<Output>, TransportError>| {
            let outputs = outputs.map_err(|lost| (n, lost.to_string()))?;
            facts::evaluate(&outputs).map_err(|error| (n, format!("{error:#}")))
        };
        Ok([of(0, left)?, of(1, right)?])
    }

    fn review(&mut self, setup: &Setup, facts: [Facts; 2]) -> Result<Review> {
        Review::new(setup, &setup.connect(false)?, facts)
    }
}
