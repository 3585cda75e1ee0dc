//! The machines' kernel: the package user-mode-linux of their own release, unpacked into the cache. It doesn't depend
//! on the host's release.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use crate::cache;
use crate::lab::{command, repository};

/// Change this when the way the kernel is unpacked changes, so that older cache entries are no longer used.
const EDITION: &str = "1";

/// The kernel's dynamic loader. The loader and the C library come from the kernel's own release, since the host's may
/// be older.
const LOADER: &str = "ld-linux-x86-64.so.2";
const LIBRARIES: &str = "usr/lib/x86_64-linux-gnu";
/// The path of the loader in programs of this architecture.
const LOADER_PATH: &[u8] = b"/lib64/ld-linux-x86-64.so.2\0";

/// A kernel that runs as a process.
#[derive(Debug, Clone)]
pub(super) struct Kernel {
    /// The folder in which to start the kernel, which looks for its loader there.
    pub(super) folder: PathBuf,
    /// The kernel's executable.
    pub(super) program: PathBuf,
    /// The folder with the kernel's modules, named after the kernel version.
    pub(super) modules: PathBuf,
}

impl Kernel {
    /// The kernel of this release, whose root tree is `rootfs_tar`. Downloads the kernel if it is not cached yet, which
    /// needs the network.
    pub(super) fn get(cache: &Path, release: &str, rootfs_tar: &Path, say: &dyn Fn(&str)) -> Result<Self> {
        let folder = cache::entry(cache, "kernel", "", &[EDITION, release], say, |folder| {
            say(&format!("downloading User-Mode Linux of Debian {release} (once)"));
            unpack(folder, rootfs_tar)
        })?;
        let program = folder.join("linux.uml");
        let modules = folder.join("modules");
        let versions = fs::read_dir(&modules).with_context(|| format!("read {}", modules.display()))?;
        let Some(modules) = versions.flatten().map(|entry| entry.path()).next() else {
            bail!(
                "{} contains no modules: without them the kernel has no DRBD. Remove {} and try again.",
                modules.display(),
                folder.display()
            );
        };
        Ok(Self { folder, program, modules })
    }
}

fn unpack(folder: &Path, rootfs_tar: &Path) -> Result<()> {
    fs::create_dir_all(folder).with_context(|| format!("create {}", folder.display()))?;
    let apt = folder.join("apt");
    let package = repository::download_one(&apt, rootfs_tar, "user-mode-linux")?;
    let tree = folder.join("tree");
    command::run("unpack User-Mode Linux", "dpkg-deb", &["-x".as_ref(), package.as_os_str(), tree.as_os_str()])?;
    let program = fs::read(tree.join("usr/bin/linux.uml")).context("read the program of User-Mode Linux")?;
    let path = folder.join("linux.uml");
    fs::write(&path, with_loader_beside_it(program)?).with_context(|| format!("write {}", path.display()))?;
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).context("make User-Mode Linux executable")?;
    fs::rename(tree.join("usr/lib/uml/modules"), folder.join("modules")).context("move the kernel's modules")?;
    let (to, from) = (folder.to_string_lossy(), rootfs_tar.to_string_lossy());
    let files = [LOADER, "libc.so.6"].map(|name| format!("./{LIBRARIES}/{name}"));
    let depth = format!("--strip-components={}", 1 + LIBRARIES.split('/').count());
    let words = ["-C", &to, "--no-same-owner", &depth, "-xf", &from, &files[0], &files[1]];
    command::run("extract the C library from the root tree", "tar", &words)?;
    cache::remove(&tree)?;
    cache::remove(&apt)
}

/// Changes the program so that it takes its loader from the folder where it is started. The host's own loader belongs
/// to the host's C library, which may be older than what the program needs.
fn with_loader_beside_it(mut program: Vec<u8>) -> Result<Vec<u8>> {
    let Some(at) = program.windows(LOADER_PATH.len()).position(|bytes| bytes == LOADER_PATH) else {
        bail!("the program of User-Mode Linux doesn't name the expected loader (is this an amd64 machine?)");
    };
    let place = &mut program[at..at + LOADER_PATH.len()];
    place.fill(0);
    place[..LOADER.len()].copy_from_slice(LOADER.as_bytes());
    Ok(program)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_with_another_loader_keeps_its_length() {
        let program = [b"\x7fELF".as_slice(), LOADER_PATH, b"rest"].concat();
        let changed = with_loader_beside_it(program.clone()).unwrap();
        assert_eq!(changed.len(), program.len());
        assert!(changed.starts_with(b"\x7fELFld-linux-x86-64.so.2\0\0\0\0\0\0\0\0rest"), "{changed:?}");
        assert!(with_loader_beside_it(b"\x7fELF".to_vec()).is_err());
    }
}
