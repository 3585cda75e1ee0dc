//! The root file system that all simulated machines start from: a small Debian 12 with Pacemaker's tools and the fake programs.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use hapair::lab::{cache, rootfs};

use crate::machine::shell;
use crate::{client, programs};

pub(crate) const PRELOAD: &str = "usr/lib/simulator.so";
const PACKAGES: [&str; 8] =
    ["curl", "iproute2", "iputils-ping", "openssh-client", "openssl", "pacemaker-cli-utils", "procps", "restic"];

/// The cache folder for installed pairs, next to the programs that created them.
pub(crate) fn pairs() -> Result<PathBuf> {
    Ok(std::env::current_exe()?.with_file_name("simulated-pairs"))
}

/// Builds the image, and returns its folder. The first call needs the network.
pub(crate) fn build() -> Result<PathBuf> {
    let home = || Some(Path::new(&std::env::var_os("HOME")?).join(".cache"));
    let cache =
        std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).or_else(home).context("HOME is not set")?.join("hapair");
    let say = |text: &str| eprintln!("simulator: {text}");
    let tar = rootfs::tar(&cache, "bookworm", &PACKAGES, &[], &say)?;
    let fakes = programs::names().chain(client::DAEMONS).collect::<Vec<_>>().join(" ");
    let parts = [include_str!("image.sh"), tar.to_str().unwrap(), include_str!("preload.c"), &fakes];
    cache::entry(&cache, "simulated-node", "", &parts, &say, |folder| {
        std::fs::create_dir(folder)?;
        shell(folder, parts[0], &[&parts[1..], &[std::env::current_exe()?.to_str().unwrap()]].concat())
    })
}
