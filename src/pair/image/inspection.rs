//! Checks the integrity of an image with `qemu-img`. The check reads all of the image's tables, so it runs only once,
//! before a VM is added. `qemu-img` opens the files that the image refers to, so
//! [`Reading::disk`](super::Reading::disk) must be called first.

use std::time::Duration;

use super::{DiskSource, Problem};
use crate::node::{Cmd, Output};

/// The check command; `None` for a raw or compressed image, or an image inside an OVA.
pub fn read(path: &str, disk: &DiskSource) -> Option<Cmd> {
    (disk.format != "raw" && disk.unpack.is_empty() && disk.part.is_none())
        .then(|| Cmd::read_sh(include_str!("inspect.sh"), [path, disk.format]).timeout(Duration::from_secs(1800)))
}

/// Evaluates the output of [`read`]. The error explains why the image can't be copied.
pub fn evaluate(path: &str, output: &Output) -> Result<(), Problem> {
    if !output.ok() {
        let errors = output.errors();
        let why = errors.lines().next().unwrap_or("qemu-img check finds errors").trim_start_matches("qemu-img: ");
        let next = "copy it again, with all files that belong to it".to_owned();
        return Err((format!("{path} is damaged or incomplete: {why}"), next));
    }
    Ok(())
}
