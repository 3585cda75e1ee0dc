//! A VM's CDs. The CD in the drive is identified by its checksum, because a file can be replaced by another with the same name.

use std::time::Duration;

use anyhow::{Context as _, Result};
use sha2::{Digest as _, Sha256};

use crate::answers::load::value::is_url;
use crate::answers::{Download, edit};
use crate::exit;
use crate::node::Cmd;
use crate::run::download;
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

/// Downloads the ISOs that are URLs, and calls `add` with the paths of all ISOs. The downloads are deleted once `add` has
/// succeeded, because both nodes have a copy by then.
pub(super) fn with_downloads(
    setup: &Setup,
    isos: &[String],
    add: impl FnOnce(Vec<String>) -> Result<u8>,
) -> Result<u8> {
    let path = |url: &String| setup.state.join(format!("downloads/{:.32x}.iso", Sha256::digest(url)));
    let urls = || isos.iter().filter(|iso| is_url(iso));
    urls().try_for_each(|url| download::fetch(&Download { url: url.clone(), sha256: None }, &path(url)))?;
    let local = |iso: &String| if is_url(iso) { path(iso).display().to_string() } else { iso.clone() };
    let result = add(isos.iter().map(local).collect());
    // After an interruption, `hapair install` still needs the files. A refused file may be an error page.
    if !matches!(result, Ok(code) if code != exit::DONE) {
        urls().for_each(|url| drop(std::fs::remove_file(path(url))));
    }
    result
}

/// Returns the answers `text` without the CD of the VM at index `place`.
pub(super) fn ejected(text: &str, place: usize) -> Result<String> {
    let (text, checksum) = (edit::remove_key(text, &format!("vms[{place}].cd"))?, format!("vms[{place}].cd_sha256"));
    if edit::find(&text, &checksum).is_some() { edit::remove_key(&text, &checksum) } else { Ok(text) }
}
