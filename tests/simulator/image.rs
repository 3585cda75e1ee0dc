//! The root file system that all simulated machines start from: a small Debian 12 with Pacemaker's tools and the fake programs.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use hapair::cache;
use hapair::lab::rootfs;

use crate::machine::shell;
use crate::{daemon, programs};

pub(crate) const PRELOAD: &str = "usr/lib/simulator.so";
pub(crate) const ENTER: &str = "usr/lib/enter";
/// The files that `image.sh` finds in the folder `sources`.
const SOURCES: [(&str, &str); 5] = [
    ("enter.c", include_str!("native/enter.c")),
    ("fake.c", include_str!("native/fake.c")),
    ("preload.c", include_str!("native/preload.c")),
    ("resident.c", include_str!("native/resident.c")),
    ("restic-cheap-key", include_str!("restic-cheap-key")),
];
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
    let (fakes, daemons) = (programs::names().collect::<Vec<_>>().join(" "), daemon::NAMES.join(" "));
    let (script, arguments) = (include_str!("image.sh"), [tar.to_str().unwrap(), &fakes, &daemons]);
    let parts = [&[script], &arguments[..], &SOURCES.map(|(_, text)| text)].concat();
    cache::entry(&cache, "simulated-node", "", &parts, &say, |folder| {
        std::fs::create_dir_all(folder.join("sources"))?;
        SOURCES.iter().try_for_each(|(name, text)| std::fs::write(folder.join("sources").join(name), text))?;
        shell(folder, script, &[&arguments[..], &[std::env::current_exe()?.to_str().unwrap()]].concat())
    })
}
