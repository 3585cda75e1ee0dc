//! Builds the part of the image that depends only on Debian's packages, and caches it for the rest of the day.

use std::collections::VecDeque;
use std::io::BufRead as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use crate::cache;
use crate::command::bootstrap;
use crate::node::process::Process;
use crate::plan::action::Action;
use crate::plan::platform::Platform;
use crate::plan::step::Catalog;
use crate::plan::unique;
use crate::run::failure::{failed, refused};

const TREE: &str = include_str!("tree.sh");

/// The arguments are those of mmdebstrap. The compression is zstd, because unpacking is most of an installation's time.
const BUILD: &str = r#"set -o pipefail
exec 2>&1
mkdir live && mmdebstrap "$@" | tar2sqfs --quiet --compressor zstd --comp-extra level=9 --block-size 256K live/filesystem.squashfs"#;

/// The kind of the cache entries.
const KIND: &str = "image";

/// The packages of an image.
#[derive(Debug)]
pub(super) struct Packages {
    suite: String,
    installed: Vec<String>,
    /// Each item is what one step installs. Resolving the items separately downloads the dependencies that the step would choose.
    cached: Vec<String>,
}

impl Packages {
    pub(super) fn of(platform: &Platform, catalog: &Catalog, more: &[String]) -> Result<Self> {
        let group = |name: &str| platform.groups.get(name).into_iter().flat_map(|group| group.values());
        let Some(image) = platform.groups.get("image").filter(|_| platform.os == "debian") else {
            let what = format!("there is no image of {}", platform.title);
            return Err(refused(None, what, "choose a release of Debian with --platform").into());
        };
        let words = |key: &str| image.get(key).into_iter().flat_map(|names| names.split_whitespace());
        let mut installed: Vec<&str> =
            ["server", "boot", "firmware", "consoles", "encryption"].into_iter().flat_map(words).collect();
        installed.extend(platform.packages(&words("installed").collect::<Vec<_>>()));
        // mtools fills the image's EFI partition.
        installed.extend(more.iter().map(String::as_str).chain(["mtools"]));
        let actions = catalog.steps.iter().flat_map(|step| &step.actions).filter_map(|entry| entry.action().ok());
        let of_steps = actions.filter_map(|it| if let Action::Packages(it) = it { Some(it.names) } else { None });
        let all = group("packages")
            .chain(group("programs"))
            .cloned()
            .chain(of_steps)
            .chain(words("cached").map(str::to_owned));
        let cached = all.map(|names| literal_names(&names)).filter(|names| !names.is_empty());
        Ok(Self {
            suite: words("suite").collect(),
            installed: unique(installed).into_iter().map(str::to_owned).collect(),
            cached: unique(cached),
        })
    }
}

/// The package names outside of templates, and of each set of alternatives the first.
fn literal_names(names: &str) -> String {
    let outside = names.split("{{").map(|part| part.rsplit("}}").next().unwrap_or(part));
    outside.flat_map(str::split_whitespace).filter_map(|name| name.split('|').next()).collect::<Vec<_>>().join(" ")
}

/// Returns a folder with the compressed system, the kernel and the boot loaders.
pub(super) fn folder(packages: &Packages, progress: &dyn Fn(&str)) -> Result<PathBuf> {
    // With the date in the name, an image has the security updates of the day on which it was built.
    let (cache, today) = (cache::folder()?, jiff::Zoned::now().date().to_string());
    let inputs = [&today, &format!("{packages:?}"), TREE, BUILD];
    cache::entry(&cache, KIND, "", &inputs, progress, |folder| {
        // Each earlier entry takes a gigabyte.
        for entry in std::fs::read_dir(&cache)?.flatten() {
            if entry.file_name().to_string_lossy().starts_with(&format!("{KIND}-")) {
                cache::remove(&entry.path())?;
            }
        }
        build(packages, folder, progress)
    })
}

fn build(packages: &Packages, folder: &Path, progress: &dyn Fn(&str)) -> Result<()> {
    std::fs::create_dir(folder).with_context(|| format!("creating {}", folder.display()))?;
    let mut words = ["bash", "-c", BUILD, "bash", "--variant=apt", "--format=tar", "--architectures=amd64"]
        .map(str::to_owned)
        .to_vec();
    words.extend(bootstrap::download_options());
    let suite = &packages.suite;
    words.extend([
        format!("--include={}", packages.installed.join(",")),
        "--dpkgopt=force-unsafe-io".to_owned(),
        // apt's lists and cache stay, so that a node can install packages without a network.
        "--skip=cleanup/apt".to_owned(),
        r#"--customize-hook=chroot "$1" sh -c "$TREE""#.to_owned(),
        "--customize-hook=sync-out /hapair-iso .".to_owned(),
        r#"--customize-hook=rm -r "$1/hapair-iso""#.to_owned(),
        suite.clone(),
        "-".to_owned(),
        format!("deb http://deb.debian.org/debian {suite} main non-free-firmware"),
        format!("deb http://deb.debian.org/debian {suite}-updates main non-free-firmware"),
        format!("deb http://deb.debian.org/debian-security {suite}-security main non-free-firmware"),
    ]);
    let (cached, scratch) =
        (packages.cached.join("\n"), std::env::var("TMPDIR").unwrap_or_else(|_| "/var/tmp".to_owned()));
    // With INITRD, the kernel's package leaves the initramfs to tree.sh.
    let environment = [("TREE", TREE), ("CACHED", &cached), ("TMPDIR", &scratch), ("INITRD", "No")];
    let mut running = Process::new(words).env(environment).folder(folder).start()?;
    let mut last = VecDeque::new();
    for line in (&mut running.output).split(b'\n') {
        let line = String::from_utf8_lossy(&line?).into_owned();
        line.strip_prefix("I: ").filter(|text| !text.starts_with("running ")).into_iter().for_each(progress);
        last.push_back(line);
        last.drain(..last.len().saturating_sub(12));
    }
    let what = format!("the image could not be built:\n  {}", Vec::from(last).join("\n  "));
    let next = format!("check the network, and that {scratch} has 4 GiB free; then repeat the command");
    anyhow::ensure!(running.finish()?.ok(), failed(None, what, &next));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_has_the_packages_of_every_step_and_platform_key() {
        let catalog = Catalog::load(None).unwrap();
        let platforms = Platform::load(&catalog.platforms).unwrap();
        let of = |id: &str| Packages::of(Platform::named(id, &platforms).unwrap(), &catalog, &["vim".to_owned()]);
        let packages = of("debian-13").unwrap();
        assert_eq!(packages.suite, "trixie");
        for name in ["pacemaker", "python3-pacemaker", "busybox-static", "vim"] {
            assert!(packages.installed.iter().any(|it| it == name), "{name}");
        }
        let cached: Vec<&str> = packages.cached.iter().flat_map(|names| names.split(' ')).collect();
        for name in [
            "xen-system-amd64",
            "ocfs2-tools",
            "restic",
            "novnc",
            "smartmontools",
            "corosync-qdevice",
            "snmp",
            "nut-server",
        ] {
            assert!(cached.contains(&name), "{name}");
        }
        assert!(
            cached.iter().all(|name| !name.contains(['{', '}', '|']) && !name.starts_with("platform")),
            "{cached:?}"
        );
        assert!(of("ubuntu-24.04").is_err() && of("ubuntu-7.10").is_err());
    }
}
