//! The SSH keys of the machines and of the login to them, and the passwords of their BMCs.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use sha2::{Digest as _, Sha256};

use super::network::{Bridge, Network};
use crate::cache;
use crate::lab::command;
use crate::lab::machines::Machine;

const FILES: [&str; 6] = ["login", "login.pub", "host-1", "host-1.pub", "host-2", "host-2.pub"];

/// The folder with the keys.
#[derive(Debug)]
pub(super) struct Keys(PathBuf);

impl Keys {
    /// Generates new keys, or copies the keys of a saved pair.
    pub(super) fn new(folder: &Path, saved: Option<&Path>) -> Result<Self> {
        let keys = Self(folder.to_owned());
        if let Some(saved) = saved {
            Self(saved.to_owned()).save(folder)?;
        } else {
            ssh_key(&keys.login(), "hapair rehearse")?;
            Machine::BOTH.into_iter().try_for_each(|machine| keys.renew(machine))?;
        }
        if !keys.witness().exists() {
            ssh_key(&keys.witness(), "hapair rehearse")?;
        }
        Ok(keys)
    }

    /// Gives a machine a new host key.
    pub(super) fn renew(&self, machine: Machine) -> Result<()> {
        cache::remove(&self.host(machine))?;
        ssh_key(&self.host(machine), "hapair rehearse")
    }

    pub(super) fn save(&self, folder: &Path) -> Result<()> {
        // A pair that was saved without a witness has no key for one.
        let witness = ["host-3", "host-3.pub"].iter().filter(|name| self.0.join(name).exists());
        FILES
            .iter()
            .chain(witness)
            .try_for_each(|name| fs::copy(self.0.join(name), folder.join(name)).map(drop))
            .context("copy the machines' keys")
    }

    pub(super) fn login(&self) -> PathBuf {
        self.0.join("login")
    }

    pub(super) fn host(&self, machine: Machine) -> PathBuf {
        self.0.join(format!("host-{}", machine.index() + 1))
    }

    pub(super) fn witness(&self) -> PathBuf {
        self.0.join("host-3")
    }

    pub(super) fn known_hosts(&self) -> PathBuf {
        self.0.join("known_hosts")
    }

    pub(super) fn write_known_hosts(&self, network: &Network) -> Result<()> {
        let mut text = String::new();
        let nodes = Machine::BOTH.map(|machine| (network.address(Bridge::Management, machine), self.host(machine)));
        for (address, host_key) in nodes.into_iter().chain([(network.witness(), self.witness())]) {
            let public = public_key(&host_key)?;
            let key: Vec<&str> = public.split_whitespace().take(2).collect();
            text.push_str(&format!("{address} {}\n", key.join(" ")));
        }
        fs::write(self.known_hosts(), text).context("write the machines' host keys")
    }

    /// A BMC's password. Derived from the login's private key, so that the BMCs of a saved pair have the passwords that
    /// its cluster expects.
    pub(super) fn bmc_password(&self, address: &str) -> Result<String> {
        let key = fs::read(self.login()).context("read the key for the machines")?;
        let hash = Sha256::new().chain_update(key).chain_update(address).finalize();
        Ok(hash[..8].iter().map(|byte| format!("{byte:02x}")).collect())
    }
}

/// Creates an SSH key without a passphrase.
fn ssh_key(path: &Path, comment: &str) -> Result<()> {
    let path = path.to_string_lossy();
    command::run("make an SSH key", "ssh-keygen", &["-q", "-t", "ed25519", "-N", "", "-C", comment, "-f", &path])
        .map(drop)
}

/// The public key that belongs to a key from [`ssh_key`].
pub(super) fn public_key(private: &Path) -> Result<String> {
    let path = private.with_extension("pub");
    fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))
}
