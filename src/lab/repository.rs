//! A package repository in a folder: everything that the machines may install, with all dependencies, so that
//! `apt-get install` works on machines without network access.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::{command, rootfs};
use crate::cache;

/// Change this when the way a repository is built changes, so that older ones are no longer used.
const EDITION: &str = "1";

/// Returns a folder that apt can use as `deb [trusted=yes] file:<folder> ./` (or over HTTP). The folder contains the
/// `offered` packages and those of their dependencies that the root tree in `rootfs_tar` lacks, without recommended
/// packages. If the folder is not cached yet, the packages are downloaded, so call this before entering a namespace.
pub fn folder(cache: &Path, rootfs_tar: &Path, offered: &[&str], say: &dyn Fn(&str)) -> Result<PathBuf> {
    let mut offered = offered.to_vec();
    offered.sort_unstable();
    offered.dedup();
    let tree = rootfs_tar.file_name().unwrap_or_default().to_string_lossy();
    let mut parts = vec![EDITION, &tree];
    parts.extend(&offered);
    cache::entry(cache, "packages", "", &parts, say, |folder| {
        say(&format!("downloading {} packages and their dependencies (once)", offered.len()));
        fs::create_dir_all(folder).with_context(|| format!("create {}", folder.display()))?;
        let apt = folder.join("apt");
        let settings = private_apt(&apt, rootfs_tar)?;
        download(&settings, &offered)?;
        collect(&apt.join("var/cache/apt/archives"), folder)?;
        cache::remove(&apt)?;
        index(folder)?;
        // Inside the machine apt reads this as its own unprivileged user; the host's umask must not forbid that.
        command::run(
            "let the machines read their packages",
            "chmod",
            &["-R".as_ref(), "a+rX".as_ref(), folder.as_os_str()],
        )
        .map(drop)
    })
}

/// Downloads one package without its dependencies, for a machine with the root tree in `rootfs_tar`. Creates the folder
/// `apt`, and returns the package's path in that folder.
pub(super) fn download_one(apt: &Path, rootfs_tar: &Path, package: &str) -> Result<PathBuf> {
    let setting = &*format!("APT_CONFIG={}", private_apt(apt, rootfs_tar)?.display());
    command::run("read the package lists for the machines", "env", &[setting, "apt-get", "-q", "update"])?;
    // With `cd`, because apt downloads into the current folder.
    let script = "cd \"$1\" && exec apt-get -q download \"$2\"";
    let target = apt.to_string_lossy();
    command::run(
        &format!("download {package} for the machines"),
        "env",
        &[setting, "sh", "-c", script, "sh", &target, package],
    )?;
    let files = fs::read_dir(apt).with_context(|| format!("read {target}"))?;
    files
        .flatten()
        .map(|entry| entry.path())
        .find(|path| path.extension().is_some_and(|ending| ending == "deb"))
        .with_context(|| format!("apt-get has left no package in {target}"))
}

/// Gives apt a separate environment: the sources, keys and installed packages of the root tree, plus only the network
/// settings of the host. Returns the path of the apt configuration file.
fn private_apt(apt: &Path, rootfs_tar: &Path) -> Result<PathBuf> {
    for name in ["var/lib/apt/lists/partial", "var/cache/apt/archives/partial", "var/log/apt"] {
        fs::create_dir_all(apt.join(name)).with_context(|| format!("create {}/{name}", apt.display()))?;
    }
    let (target, source) = (apt.to_string_lossy(), rootfs_tar.to_string_lossy());
    let arguments = [
        "-C",
        &target,
        "--no-same-owner",
        "-xf",
        &source,
        "./etc/apt",
        "./var/lib/dpkg/status",
        "./usr/share/keyrings",
    ];
    command::run("extract apt's state from the root tree", "tar", &arguments)?;
    let text = format!(
        "Dir \"{target}\";\n\
         Dir::State::status \"{target}/var/lib/dpkg/status\";\n\
         APT::Sandbox::User \"\";\n\
         APT::Install-Recommends \"false\";\n\
         Acquire::Languages \"none\";\n\
         Debug::NoLocking \"true\";\n{}",
        rootfs::host_settings()?
    );
    let settings = apt.join("settings.conf");
    fs::write(&settings, text).with_context(|| format!("write {}", settings.display()))?;
    Ok(settings)
}

fn download(settings: &Path, packages: &[&str]) -> Result<()> {
    let setting = format!("APT_CONFIG={}", settings.display());
    let apt = |doing: &str, words: &[&str]| {
        let arguments: Vec<&str> = [setting.as_str(), "apt-get", "-q", "-y"].iter().chain(words).copied().collect();
        command::run(doing, "env", &arguments).map(drop)
    };
    apt("read the package lists for the machines", &["update"])?;
    if packages.is_empty() {
        return Ok(());
    }
    // Also download the packages that the root tree already has, because a pair saved by an earlier release may lack
    // them.
    let together: Vec<&str> = ["install", "--download-only", "--reinstall"].iter().chain(packages).copied().collect();
    if apt("download packages for the machines", &together).is_ok() {
        return Ok(());
    }
    // Some packages may conflict with each other. Then each is downloaded on its own, which also shows the one that fails.
    for package in packages {
        apt(&format!("download {package} for the machines"), &["install", "--download-only", "--reinstall", package])?;
    }
    Ok(())
}

fn collect(archives: &Path, folder: &Path) -> Result<()> {
    for file in fs::read_dir(archives).with_context(|| format!("read {}", archives.display()))? {
        let file = file?;
        let name = file.file_name();
        if Path::new(&name).extension().is_some_and(|ending| ending == "deb") {
            fs::rename(file.path(), folder.join(&name)).with_context(|| format!("move {}", file.path().display()))?;
        }
    }
    Ok(())
}

fn index(folder: &Path) -> Result<()> {
    // With `cd`, because the paths in the index have to be relative to the folder.
    let text = command::run(
        "index the packages for the machines",
        "sh",
        &["-c", "cd \"$0\" && exec dpkg-scanpackages --multiversion . /dev/null", &folder.to_string_lossy()],
    )?;
    fs::write(folder.join("Packages"), text).context("write the index of the packages for the machines")
}
