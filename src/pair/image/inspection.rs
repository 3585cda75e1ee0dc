//! What only `qemu-img` can tell about an image: whether it is whole, and which other files belong to it. That takes as long as reading
//! all its tables, so it is asked once, before a VM is added.

use std::time::Duration;

use serde_json::Value;

use super::{DiskSource, Problem};
use crate::node::{Cmd, Output};

/// The read; `None` for a file that QEMU doesn't open as it is.
pub fn read(path: &str, disk: &DiskSource) -> Option<Cmd> {
    (disk.format != "raw" && disk.unpack.is_empty() && disk.part.is_none())
        .then(|| Cmd::read_sh(include_str!("inspect.sh"), [path, disk.format]).timeout(Duration::from_secs(1800)))
}

/// Judges the output. `alone`: only this one file would get to the node.
///
/// # Errors
/// Why the image can't be copied.
pub fn judge(path: &str, output: &Output, alone: bool) -> Result<(), Problem> {
    if !output.ok() {
        let errors = output.errors();
        let why = errors.lines().next().unwrap_or("qemu-img check finds errors").trim_start_matches("qemu-img: ");
        let next = "copy it again, with all files that belong to it".to_owned();
        return Err((format!("{path} is damaged or incomplete: {why}"), next));
    }
    let chain: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap_or_default();
    let extents = chain.iter().filter_map(|image| image["format-specific"]["data"]["extents"].as_array()).flatten();
    let data = chain.iter().map(|image| &image["format-specific"]["data"]["data-file"]);
    let files = chain.iter().chain(extents).map(|file| &file["filename"]).chain(data);
    match files.filter_map(Value::as_str).find(|file| alone && *file != path) {
        Some(other) => Err((
            format!("{path} needs {other}, but only one file is sent from this machine"),
            format!(
                "make one file of them (qemu-img convert -O qcow2 {path} NEW), or copy all to a node and name it there"
            ),
        )),
        None => Ok(()),
    }
}
