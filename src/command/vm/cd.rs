//! The CD in a VM's drive is identified by its checksum, because a file can be replaced by another with the same name.

use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::answers::edit;
use crate::node::Cmd;
use crate::run::failure::refused;
use crate::run::setup::Setup;

/// Returns the answers `text` with `cd_sha256` of the VM at index `place` set to the current checksum of its `cd` file.
/// Fails with exit code 4 if the file is not a CD image or can't be read.
pub(super) fn with_checksum(setup: &Setup, text: &str, place: usize) -> Result<String> {
    let next = setup.edited(text, None)?;
    let vm = &next.answers.vms[place];
    let cd = vm.devices.cd.as_ref().context("the VM has no CD")?;
    next.inspect_cds(vm, [cd])?;
    let read = Cmd::read_sh(r#"sha256sum <"$1""#, [&cd.path]).timeout(Duration::from_secs(3600));
    let why = match next.read_on_machine(cd.machine, &mut None, &read)? {
        Ok(output) if output.ok() => {
            let line = output.line();
            return edit::set(text, &format!("vms[{place}].cd_sha256"), line.split(' ').next().unwrap_or_default());
        }
        Ok(output) => output.errors().trim().to_owned(),
        Err(lost) => lost.to_string(),
    };
    let what = format!("{}: {} can't be read: {why}", vm.name, cd.written(&next.answers.nodes));
    Err(refused(None, what, "make the file readable, and run the same command again").into())
}

/// Returns the answers `text` without the CD of the VM at index `place`.
pub(super) fn ejected(text: &str, place: usize) -> Result<String> {
    let (text, checksum) = (edit::remove_key(text, &format!("vms[{place}].cd"))?, format!("vms[{place}].cd_sha256"));
    if edit::find(&text, &checksum).is_some() { edit::remove_key(&text, &checksum) } else { Ok(text) }
}
