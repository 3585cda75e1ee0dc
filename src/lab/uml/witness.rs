//! The witness: the lab's third machine.

use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use super::chassis::Chassis;
use super::image::{pack, path_of};
use super::keys::Keys;
use super::network::{self, Network};
use super::{common_arguments, disks, interface_argument, open};
use crate::lab::bmc::Chassis as _;
use crate::lab::machines::{LabWitness, Login, MachineSpec};

pub(super) const MEMORY_MIB: u64 = 384;

/// File name of the witness's disk in a saved pair.
const SAVED: &str = "root-3.img";

/// The witness, with its only disk.
#[derive(Debug)]
pub(super) struct Witness {
    chassis: Chassis,
    login: Login,
    /// Empty until the witness is first powered on, which most rehearsals never do.
    disk: File,
    /// The image that is copied to `disk` at the first power-on.
    source: PathBuf,
    /// Kept open because the machine accesses the seed folder through this file descriptor.
    _seed: File,
}

impl Witness {
    /// `chassis` makes a machine with the given kernel arguments.
    pub(super) fn new(
        spec: &MachineSpec,
        folder: &Path,
        image: &Path,
        packages: &File,
        network: &Network,
        keys: &Keys,
        chassis: impl FnOnce(Vec<String>) -> Chassis,
    ) -> Result<Self> {
        let (seed, host) = (folder.join("seed-3"), network.witness());
        let interfaces = format!("\nauto vec0\niface vec0 inet static\n    address {host}/24\n");
        pack(&seed, "witness", &interfaces, &keys.witness(), keys, false)?;
        let (seed, disk) = (open(&seed)?, tempfile::tempfile_in(&spec.scratch).context("create the witness's disk")?);
        let mut arguments = common_arguments("witness", MEMORY_MIB, &path_of(&disk), &seed, packages);
        arguments.push(interface_argument(0, network::WITNESS_PLUG, 3));
        let saved = spec.saved.as_ref().map(|folder| folder.join(SAVED)).filter(|disk| disk.exists());
        let login = Login { host, port: 22, key: keys.login(), known_hosts: keys.known_hosts() };
        Ok(Self {
            chassis: chassis(arguments),
            login,
            disk,
            source: saved.unwrap_or_else(|| image.to_owned()),
            _seed: seed,
        })
    }

    fn has_disk(&self) -> Result<bool> {
        Ok(self.disk.metadata().context("look at the witness's disk")?.len() > 0)
    }

    pub(super) fn save(&self, folder: &Path) -> Result<()> {
        self.set_power(false)?;
        if self.has_disk()? { disks::copy(path_of(&self.disk), folder.join(SAVED)) } else { Ok(()) }
    }
}

impl LabWitness for Witness {
    fn login(&self) -> Login {
        self.login.clone()
    }

    fn set_power(&self, on: bool) -> Result<()> {
        if !on {
            self.chassis.power_off()?;
            return network::flush_neighbour(&self.login.host);
        }
        if !self.has_disk()? {
            disks::copy(&self.source, path_of(&self.disk))?;
        }
        self.chassis.power_on()
    }
}
