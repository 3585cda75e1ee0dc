//! Inspects the source images of VMs: reads the disk sizes that the answers omit, and checks that the images can be
//! copied.

use std::path::Path;

use anyhow::Result;

use super::download;
use super::failure::refused;
use super::setup::Setup;
use crate::answers::load::size;
use crate::answers::{Disk, Image, Machine, Origin, Vm, VmSource};
use crate::node::local::Local;
use crate::node::{At, Cmd, Output, Pair, Transport as _, TransportError};
use crate::pair::image::{self, File, ReadOptions, inspection};

/// The size of a disk that was read from its image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Measured {
    /// Index of the VM in the answers.
    pub vm: usize,
    /// Index of the disk in the VM.
    pub disk: usize,
    pub bytes: u64,
}

impl Setup {
    /// Runs a read command on the machine that has a file: this machine or a node. `pair` caches the connections to the
    /// nodes.
    pub fn read_on_machine(
        &self,
        machine: Machine,
        pair: &mut Option<Pair>,
        read: &Cmd,
    ) -> Result<Result<Output, TransportError>> {
        let Some(at) = node(machine) else { return Ok(Local::new().exec(read)) };
        let known = match pair.take() {
            Some(pair) => pair,
            None => self.connect_available_read_only()?,
        };
        Ok(pair.insert(known).at(at).exec(read))
    }

    /// Checks that these files are CD images.
    pub fn inspect_cds<'a>(&self, vm: &Vm, cds: impl IntoIterator<Item = &'a Origin>) -> Result<()> {
        let mut pair = None;
        let refuse = |(what, next): image::Problem| refused(None, format!("{}: {what}", vm.name), &next);
        for iso in cds {
            let read = Cmd::read_sh(image::READ, [iso.path.as_str()]);
            let Ok(output) = self.read_on_machine(iso.machine, &mut pair, &read)? else { continue };
            let missing =
                (format!("there is no file {}", iso.written(&self.answers.nodes)), "correct the path".to_owned());
            File::parse(&output).ok_or(missing).and_then(|file| file.require_cd(&iso.path)).map_err(refuse)?;
        }
        Ok(())
    }

    /// Checks that the images and CDs of a new VM can be copied. A missing disk image or an unreachable node is left to
    /// the preflight checks.
    pub fn inspect_images(&self, vm: &Vm) -> Result<()> {
        let mut pair = None;
        let refuse = |(what, next): image::Problem| refused(None, format!("{}: {what}", vm.name), &next);
        self.inspect_cds(vm, vm.provisioning.iso.iter().chain(&vm.devices.cd))?;
        for disk in vm.disks() {
            let Image::From(origin) = &disk.image else { continue };
            let mut run = |read: &Cmd| self.read_on_machine(origin.machine, &mut pair, read).map(Result::ok);
            let reading = ReadOptions::of(vm, origin);
            let Some(file) = run(&reading.read(&origin.path))?.and_then(|output| File::parse(&output)) else {
                continue;
            };
            let source = reading.disk(&file, name(origin), origin.member.as_deref()).map_err(refuse)?;
            if let Some(read) = inspection::read(&origin.path, &source)
                && let Some(output) = run(&read)?
            {
                inspection::evaluate(&origin.path, &output).map_err(refuse)?;
            }
        }
        Ok(())
    }

    /// Reads the image of each disk that has no size in the answers, and fills in the size. Returns the sizes that were
    /// added. Skips images that have not been downloaded.
    pub fn measure(&mut self) -> Result<Vec<Measured>> {
        let mut measured = Vec::new();
        let mut pair = None;
        for (index, vm) in self.answers.vms.clone().iter().enumerate() {
            for (number, disk) in vm.disks().iter().enumerate() {
                let Disk { bytes: 0, image: Image::From(origin), .. } = disk else { continue };
                if origin.download.is_some() && !Path::new(&origin.path).exists() {
                    continue;
                }
                let read = ReadOptions::of(vm, origin).read(&origin.path);
                // The command's next operation reports the unreachable node.
                let Ok(output) = self.read_on_machine(origin.machine, &mut pair, &read)? else { return Ok(measured) };
                let missing = || {
                    let what = format!("{}: there is no file {}", vm.name, origin.path);
                    let next = "put it there, or correct `from`; if the VM exists already, add the size of this disk";
                    refused(None, what, next)
                };
                // Accept an image that depends on other files: the size is in the image itself, and the VM may already
                // exist.
                let disk = File::parse(&output).ok_or_else(missing)?.disk_in(name(origin), origin.member.as_deref());
                let disk = disk.map_err(|(what, next)| refused(None, format!("{}: {what}", vm.name), &next))?;
                let bytes = disk.bytes.filter(|bytes| *bytes > 0).ok_or_else(|| {
                    let what = format!("{}: {} does not tell how large the disk in it is", vm.name, origin.path);
                    refused(None, what, "add its size, or decompress the file")
                })?;
                // Disk sizes are whole MiB. A very small image, such as cloud-init's, gets the minimum disk size.
                let bytes = bytes.next_multiple_of(1 << 20).max(size::SMALLEST_DISK);
                measured.push(Measured { vm: index, disk: number, bytes });
                if let VmSource::Made { disks, .. } = &mut self.answers.vms[index].source {
                    disks[number].bytes = bytes;
                }
            }
        }
        Ok(measured)
    }
}

/// Downloads the images of those disks that come from a URL.
pub fn download_images<'a>(disks: impl IntoIterator<Item = &'a Disk>) -> Result<()> {
    for origin in disks.into_iter().filter_map(|disk| disk.image.origin()) {
        if let Some(download) = &origin.download {
            download::fetch(download, Path::new(&origin.path))?;
        }
    }
    Ok(())
}

/// Deletes a VM's downloads that have no checksum, so that the next VM from the same URL gets the current image.
pub fn delete_unverified_downloads(vm: &Vm) {
    for disk in vm.disks() {
        if let Image::From(Origin { path, download: Some(download), .. }) = &disk.image
            && download.sha256.is_none()
        {
            // The file may never have been downloaded to this machine.
            let _ = std::fs::remove_file(path);
        }
    }
}

/// The image's name in messages: the URL or the path that the user gave.
fn name(origin: &Origin) -> &str {
    origin.download.as_ref().map_or(&origin.path, |download| &download.url)
}

/// Converts a machine to a node; `None` for the local machine.
fn node(machine: Machine) -> Option<At> {
    match machine {
        Machine::First => Some(At::First),
        Machine::Second => Some(At::Second),
        Machine::Here => None,
    }
}
