//! How the wizard accesses the machines, before there is a plan and before they have names.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context as _, Result};

use super::review::Review;
use crate::answers::Reach;
use crate::answers::design::Design;
use crate::judge::preflight::asked;
use crate::node::host_key::{self, HostKey, Meeting};
use crate::node::local::Local;
use crate::node::ssh::Ssh;
use crate::node::target::Target;
use crate::node::{At, Cmd, Lost, Output, ReadOnly, Transport, login};
use crate::pair::facts::{self, Facts};
use crate::pair::fencing::redfish;
use crate::pair::network::cable::{self, Cable};
use crate::run::config::store::Replica;
use crate::run::setup::{GlobalOptions, Setup};
use crate::terminal;

/// Who gets the user's SSH key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Account {
    /// The one that logs in.
    Own,
    /// Root, by su or sudo.
    Root,
}

/// How a BMC can be asked to switch the power.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// IPMI over LAN, which needs far fewer packages and no certificate.
    Ipmi,
    /// Only Redfish.
    Redfish,
    /// Neither answers.
    Unknown,
}

/// What the wizard does with the machines. Only [`Machines::copy_key`] and [`Machines::find_cables`] change anything on them, and only after
/// the user agreed.
pub trait Machines {
    /// Whether a machine's host key is known.
    ///
    /// # Errors
    /// When the machine does not answer.
    fn meet(&mut self, reach: &Reach) -> Result<Meeting, Lost>;

    /// Saves the host key that the user has compared.
    ///
    /// # Errors
    /// When it can't be saved.
    fn accept(&mut self, reach: &Reach, key: &HostKey) -> Result<(), Lost>;

    /// Logs in and runs `true` as root.
    ///
    /// # Errors
    /// When that is not possible.
    fn enter(&mut self, reach: &Reach) -> Result<Output, Lost>;

    /// Whether the user has no SSH key to copy yet, so that one has to be created.
    fn lacks_key(&self, reach: &Reach) -> bool;

    /// Logs in with a password, and copies the user's SSH key to that account or to root's; creates one first if there is none.
    ///
    /// # Errors
    /// When that fails.
    fn copy_key(&mut self, reach: &Reach, to: Account) -> Result<()>;

    /// What the BMC at this address speaks, asked from that machine without a password.
    fn probe_bmc(&mut self, from: &Reach, address: &str) -> Protocol;

    /// The fingerprint of the certificate of the Redfish BMC at `HOST[:PORT]`; `None` if that machine trusts it, or gets no answer.
    fn bmc_fingerprint(&mut self, from: &Reach, address: &str) -> Option<String>;

    /// The design that a machine is bound to; `None` if it is free for any.
    fn design(&mut self, reach: &Reach) -> Option<Design>;

    /// Which of these cards reach each other.
    ///
    /// # Errors
    /// When a machine does not answer.
    fn find_cables(&mut self, reaches: [&Reach; 2], cards: &[Vec<String>; 2]) -> Result<Vec<Cable>, Lost>;

    /// Inspects both machines at the same time, with one round trip each.
    ///
    /// # Errors
    /// The index of the first machine that can't be inspected, and why.
    fn survey(&mut self, reaches: [&Reach; 2]) -> Result<[Facts; 2], (usize, String)>;

    /// Checks both machines against the whole plan. `facts`: the result of [`Machines::survey`].
    ///
    /// # Errors
    /// As [`Review::new`].
    fn review(&mut self, setup: &Setup, facts: [Facts; 2]) -> Result<Review>;
}

/// Real machines: over SSH, or this one.
pub struct Real {
    places: GlobalOptions,
    /// Holds the accepted host keys until the pair has a name, and with it a folder for them.
    folder: tempfile::TempDir,
    open: BTreeMap<String, Arc<dyn Transport>>,
}

impl Real {
    /// Does not connect yet.
    ///
    /// # Errors
    /// When the folder for the host keys can't be created.
    pub fn new(places: GlobalOptions) -> Result<Self> {
        let folder = tempfile::Builder::new()
            .prefix("hapair-")
            .tempdir()
            .context("creating a temporary folder for host keys")?;
        Ok(Self { places, folder, open: BTreeMap::new() })
    }

    fn target(&self, reach: &Reach) -> Option<Target> {
        self.places.target(reach, self.folder.path().join("known_hosts"))
    }

    fn writable(&mut self, reach: &Reach) -> Arc<dyn Transport> {
        let target = self.target(reach);
        let connect = || -> Arc<dyn Transport> {
            match target {
                None => Arc::new(Local::new().sudo(!rustix::process::geteuid().is_root())),
                Some(target) => Arc::new(Ssh::new(target)),
            }
        };
        Arc::clone(self.open.entry(format!("{reach:?}")).or_insert_with(connect))
    }

    fn transport(&mut self, reach: &Reach) -> impl Transport + use<> {
        ReadOnly(self.writable(reach))
    }
}

impl Machines for Real {
    fn meet(&mut self, reach: &Reach) -> Result<Meeting, Lost> {
        self.target(reach).map_or(Ok(Meeting::Known), |target| host_key::meet(&target))
    }

    fn accept(&mut self, reach: &Reach, key: &HostKey) -> Result<(), Lost> {
        self.target(reach).map_or(Ok(()), |target| host_key::accept(&target.known_hosts, key))
    }

    fn enter(&mut self, reach: &Reach) -> Result<Output, Lost> {
        self.transport(reach).exec(&Cmd::read(["true"]))
    }

    fn lacks_key(&self, reach: &Reach) -> bool {
        self.target(reach).is_some_and(|target| !login::has_key(&target))
    }

    fn copy_key(&mut self, reach: &Reach, to: Account) -> Result<()> {
        let Some(mut target) = self.target(reach) else { return Ok(()) };
        // ssh asks for the password itself, and needs the terminal in its normal state.
        terminal::restore();
        if !login::has_key(&target) {
            target.key = Some(login::make_key()?);
        }
        if to == Account::Root { login::copy_key_to_root(&target) } else { login::copy_key(&target) }
    }

    fn probe_bmc(&mut self, from: &Reach, address: &str) -> Protocol {
        let node = self.transport(from);
        if node.exec(&asked::ping_bmc(address)).is_ok_and(|output| output.line().ends_with(" yes")) {
            return Protocol::Ipmi;
        }
        let is_redfish = node.exec(&redfish::probe(address, false)).is_ok_and(|it| redfish::is_service(&it));
        if is_redfish { Protocol::Redfish } else { Protocol::Unknown }
    }

    fn bmc_fingerprint(&mut self, from: &Reach, address: &str) -> Option<String> {
        redfish::untrusted_fingerprint(&self.transport(from).exec(&redfish::probe(address, true)).ok()?)
    }

    fn design(&mut self, reach: &Reach) -> Option<Design> {
        Replica::parse(&self.transport(reach).exec(&Replica::read(false)).ok()?).design()
    }

    fn find_cables(&mut self, reaches: [&Reach; 2], cards: &[Vec<String>; 2]) -> Result<Vec<Cable>, Lost> {
        let [first, second] = reaches.map(|reach| self.writable(reach));
        cable::find([&*first, &*second], cards)
    }

    fn survey(&mut self, reaches: [&Reach; 2]) -> Result<[Facts; 2], (usize, String)> {
        let transports = reaches.map(|reach| self.transport(reach));
        let reads = facts::reads();
        let [left, right] = At::both(|at| transports[at].exec_all(&reads));
        let of = |n: usize, outputs: Result<Vec<Output>, Lost>| {
            let outputs = outputs.map_err(|lost| (n, lost.to_string()))?;
            facts::judge(&outputs).map_err(|error| (n, format!("{error:#}")))
        };
        Ok([of(0, left)?, of(1, right)?])
    }

    fn review(&mut self, setup: &Setup, facts: [Facts; 2]) -> Result<Review> {
        Review::new(setup, &setup.connect(false)?, facts)
    }
}
