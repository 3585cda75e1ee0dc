//! The witness: the lab's third machine.

use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use super::chassis::Chassis;
use super::disks;
use super::image::path_of;
use super::network;
use crate::lab::bmc::Chassis as _;
use crate::lab::machines::{LabWitness, Login};

/// File name of the witness's disk in a saved pair.
const SAVED: &str = "root-3.img";

/// The witness, with its only disk.
#[derive(Debug)]
pub(super) struct Witness {
    pub(super) chassis: Chassis,
    pub(super) login: Login,
    /// Empty until the witness is first powered on, which most rehearsals never do.
    pub(super) disk: File,
    /// The image that is copied to `disk` at the first power-on.
    pub(super) source: PathBuf,
    /// Kept open because the machine accesses the seed folder through this file descriptor.
    pub(super) _seed: File,
}

/// The disk of a saved pair's witness, or else the image.
pub(super) fn source(saved: Option<&Path>, image: &Path) -> PathBuf {
    saved.map(|folder| folder.join(SAVED)).filter(|disk| disk.exists()).unwrap_or_else(|| image.to_owned())
}

impl Witness {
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
