//! What the commands that build an image from Debian's packages have in common.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::Result;
use tempfile::NamedTempFile;

use crate::exit::WrongUsage;
use crate::node::host_key::fingerprint;
use crate::node::process::{Process, run};
use crate::run::failure::refused;
use crate::run::setup::GlobalOptions;

/// Reads the public SSH key that may log in: the `named` one, that of `--identity`, or the user's usual key.
pub(crate) fn public_key(named: Option<&Path>, global_options: &GlobalOptions) -> Result<String, WrongUsage> {
    let of_identity =
        global_options.identity.as_ref().map(|private| PathBuf::from(format!("{}.pub", private.display())));
    let usual = || std::env::home_dir().unwrap_or_default().join(".ssh/id_ed25519.pub");
    let path = named.map(Path::to_owned).or(of_identity).unwrap_or_else(usual);
    let wrong = |why: String| WrongUsage(format!("{}: {why}; name your public SSH key with --key", path.display()));
    let mut text = String::new();
    File::open(&path)
        .and_then(|file| file.take(1 << 16).read_to_string(&mut text))
        .map_err(|it| wrong(it.to_string()))?;
    if text.lines().any(|line| fingerprint(line).is_some()) && !text.contains("PRIVATE KEY") {
        Ok(text)
    } else {
        Err(wrong("this is not a public SSH key".to_owned()))
    }
}

/// Creates the temporary file that becomes `out` when the image is complete.
pub(crate) fn new_output(out: &Path) -> Result<NamedTempFile, WrongUsage> {
    let name = out.display();
    if out.exists() {
        return Err(WrongUsage(format!("{name} exists; remove it, or name another file with --out")));
    }
    NamedTempFile::new_in(crate::run::atomic::folder(out))
        .map_err(|error| WrongUsage(format!("{name} can't be written ({error}); name another file with --out")))
}

/// Fails with exit code 4 unless these programs are installed. Each comes with the name of its package.
pub(crate) fn require(programs: &[(&str, &str)]) -> Result<()> {
    let missing = programs.iter().filter(|(program, _)| Process::new([program, "--version"]).output().code == 127);
    let (programs, packages): (Vec<&str>, Vec<&str>) = missing.copied().unzip();
    let what = format!("the image is built with programs that are not installed here: {}", programs.join(", "));
    anyhow::ensure!(programs.is_empty(), refused(None, what, &format!("apt install {}", packages.join(" "))));
    Ok(())
}

/// The options that pass this computer's download settings, such as its proxy, on to mmdebstrap.
pub(crate) fn download_options() -> Vec<String> {
    let settings = run(&["apt-config", "dump", "Acquire::http", "Acquire::https"]).unwrap_or_default();
    settings.lines().map(|line| format!("--aptopt={}", line.trim_end_matches(';'))).collect()
}
