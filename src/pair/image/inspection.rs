//! What only `qemu-img` can tell about an image: whether it is whole. That takes as long as reading all its tables, so it is asked once,
//! before a VM is added. It opens the files that the image names, so [`Reading::disk`](super::Reading::disk) has to come first.

use std::time::Duration;

use super::{DiskSource, Problem};
use crate::node::{Cmd, Output};

/// The read; `None` for a file that QEMU doesn't open as it is.
pub fn read(path: &str, disk: &DiskSource) -> Option<Cmd> {
    (disk.format != "raw" && disk.unpack.is_empty() && disk.part.is_none())
        .then(|| Cmd::read_sh(include_str!("inspect.sh"), [path, disk.format]).timeout(Duration::from_secs(1800)))
}

/// Judges the output.
///
/// # Errors
/// Why the image can't be copied.
pub fn judge(path: &str, output: &Output) -> Result<(), Problem> {
    if !output.ok() {
        let errors = output.errors();
        let why = errors.lines().next().unwrap_or("qemu-img check finds errors").trim_start_matches("qemu-img: ");
        let next = "copy it again, with all files that belong to it".to_owned();
        return Err((format!("{path} is damaged or incomplete: {why}"), next));
    }
    Ok(())
}
