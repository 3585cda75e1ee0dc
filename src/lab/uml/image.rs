//! The machines' disks, and the files that differ between the two machines.

use std::fmt::Write as _;
use std::fs::{self, File, Permissions};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::kernel::Kernel;
use super::keys::{Keys, public_key};
use super::network::{Bridge, Network};
use crate::answers::lab::MARKER;
use crate::cache;
use crate::lab::machines::{Machine, MachineSpec};
use crate::lab::{command, recorder, repository, rootfs};
use crate::random;

/// Size of a machine's root disk; a sparse file, so it takes only what is written.
const ROOT_SIZE: &str = "4G";

/// Size of the disk that both machines share.
const SHARED_MIB: u64 = 8;

const SCRIPT: &str = include_str!("image.sh");
const INIT: &str = include_str!("init.sh");
const RECORDER: &str = include_str!("recorder.sh");
const CLOCK: &str = include_str!("clock.c");

/// The kernel package for the demo guests. QEMU can't boot the machines' own kernel.
const GUEST_KERNEL: &str = "linux-image-cloud-amd64";

/// What is built once and used by every run.
#[derive(Debug)]
pub(super) struct Base {
    /// A root file system, the same for both machines.
    pub(super) image: PathBuf,
    /// Folder with the packages that the machines can install.
    pub(super) packages: PathBuf,
    /// The kernel of the machines.
    pub(super) kernel: Kernel,
}

/// Builds what isn't in the cache yet.
pub(super) fn base(spec: &MachineSpec, say: &dyn Fn(&str)) -> Result<Base> {
    let mut include = rootfs::SERVER.to_vec();
    include.extend(spec.preinstalled.iter().map(String::as_str));
    let hooks: &[rootfs::Hook] = if spec.preinstalled.is_empty() { &[] } else { &[rootfs::MASK_CLUSTER_DAEMONS] };
    let rootfs = rootfs::tar(&spec.cache, &spec.release, &include, hooks, say)?;
    let offered: Vec<&str> = spec.offered.iter().map(String::as_str).collect();
    let packages = repository::folder(&spec.cache, &rootfs, &offered, say)?;
    let kernel = Kernel::get(&spec.cache, &spec.release, &rootfs, say)?;
    let modules = &kernel.modules;
    let tree = rootfs.file_name().unwrap_or_default().to_string_lossy();
    let parts = [&tree, modules.to_str().unwrap_or_default(), ROOT_SIZE, SCRIPT, INIT, RECORDER, CLOCK];
    let image = cache::entry(&spec.cache, "uml", ".ext4", &parts, say, |path| {
        say("creating the machines' root file system (once)");
        let work =
            tempfile::Builder::new().prefix("uml-").tempdir_in(&spec.cache).context("create a folder in the cache")?;
        let write = |name: &str, text: &str| -> Result<PathBuf> {
            let file = work.path().join(name);
            fs::write(&file, text).with_context(|| format!("write {}", file.display()))?;
            Ok(file)
        };
        let (script, init) = (write("image.sh", SCRIPT)?, write("init.sh", INIT)?);
        let (recorder, clock) = (write("recorder.sh", RECORDER)?, write("clock.c", CLOCK)?);
        let guest_kernel = repository::folder(&spec.cache, &rootfs, &[GUEST_KERNEL], say)?;
        let tree = work.path().join("tree");
        let arguments =
            [&script, &rootfs, modules, &init, &tree, path, Path::new(ROOT_SIZE), &guest_kernel, &recorder, &clock]
                .map(Path::as_os_str);
        let doing = "make the machines' root file system";
        if rustix::process::geteuid().is_root() {
            command::run(doing, "sh", &arguments)?;
        } else {
            let arguments: Vec<_> = [Path::new("sh").as_os_str()].into_iter().chain(arguments).collect();
            command::run(doing, "fakeroot", &arguments)?;
        }
        Ok(())
    })?;
    Ok(Base { image, packages, kernel })
}

/// Creates the disk that both machines share, as an unnamed file like the other disks. SBD uses a header and one sector
/// per node (sbd(8)).
pub(super) fn shared(memory: &Path) -> Result<File> {
    let disk =
        tempfile::tempfile_in(memory).with_context(|| format!("create a shared disk in {}", memory.display()))?;
    disk.set_len(SHARED_MIB << 20).context("set the size of the shared disk")?;
    Ok(disk)
}

/// A path through which the lab's other processes can open an already open file or folder. Unlike the real name, this
/// path never contains characters that the kernel's command line would misinterpret.
pub(super) fn path_of(file: &File) -> String {
    format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd())
}

/// Writes the files that only this machine has to `<folder>/seed.tar`: its name, addresses and keys. Each machine needs its own `folder`.
pub(super) fn seed(folder: &Path, spec: &MachineSpec, machine: Machine, network: &Network, keys: &Keys) -> Result<()> {
    let mut interfaces = String::new();
    for (number, bridge) in Bridge::ALL.into_iter().enumerate() {
        if bridge == Bridge::Guests {
            let name = recorder::BRIDGE;
            writeln!(
                interfaces,
                "\nauto {name}\niface {name} inet manual\n    pre-up ip link add {name} type bridge\n    \
                 pre-up ip link set vec{number} master {name} up"
            )?;
            continue;
        }
        let address = network.address(bridge, machine);
        writeln!(interfaces, "\nauto vec{number}\niface vec{number} inet static\n    address {address}/24")?;
    }
    pack(folder, &spec.names[machine.index()], &interfaces, &keys.host(machine), keys, spec.sbd || spec.watchdog)
}

pub(super) fn pack(
    folder: &Path,
    name: &str,
    interfaces: &str,
    host_key: &Path,
    keys: &Keys,
    softdog: bool,
) -> Result<()> {
    let interfaces = format!("auto lo\niface lo inet loopback\n{interfaces}");
    let hosts = format!(
        "127.0.0.1\tlocalhost\n127.0.1.1\t{name}\n\n# The following lines are desirable for IPv6 capable hosts\n\
         ::1     localhost ip6-localhost ip6-loopback\nff02::1 ip6-allnodes\nff02::2 ip6-allrouters\n"
    );
    let id = random::hex::<16>().context("generate a machine-id")?;
    let private = fs::read_to_string(host_key).with_context(|| format!("read {}", host_key.display()))?;
    let public = public_key(host_key)?;
    let mut files = vec![
        ("etc/hostname", format!("{name}\n"), 0o644),
        ("etc/hosts", hosts, 0o644),
        (MARKER.trim_start_matches('/'), String::new(), 0o644),
        ("etc/machine-id", format!("{id}\n"), 0o444),
        ("etc/network/interfaces", interfaces, 0o644),
        ("etc/ssh/ssh_host_ed25519_key", private, 0o600),
        ("etc/ssh/ssh_host_ed25519_key.pub", public, 0o644),
        ("root/.ssh/authorized_keys", public_key(&keys.login())?, 0o600),
    ];
    if softdog {
        files.push(("etc/modules-load.d/watchdog.conf", "softdog\n".to_owned(), 0o644));
        // Without `nowayout=0`, this kernel doesn't let a program disarm a watchdog, so a clean stop of SBD would reset
        // the machine. The kernel also doesn't come back from a reset in interrupt context; with `soft_reboot_cmd`,
        // softdog resets from a kernel thread.
        let options = "options softdog nowayout=0 soft_reboot_cmd=reset\n";
        files.push(("etc/modprobe.d/watchdog.conf", options.to_owned(), 0o644));
    }
    for (name, text, mode) in &files {
        let path = folder.join(name);
        if let Some(parent) = path.parent() {
            fs::create_dir_all(parent).with_context(|| format!("create {}", parent.display()))?;
        }
        // When a machine is replaced, these files already exist, and one of them is read-only.
        cache::remove(&path)?;
        fs::write(&path, text).with_context(|| format!("write {}", path.display()))?;
        fs::set_permissions(&path, Permissions::from_mode(*mode))
            .with_context(|| format!("protect {}", path.display()))?;
    }
    let secret = folder.join("root/.ssh");
    fs::set_permissions(&secret, Permissions::from_mode(0o700))
        .with_context(|| format!("protect {}", secret.display()))?;
    let (to, from) = (folder.join("seed.tar").display().to_string(), folder.display().to_string());
    // Of the folders, only root/.ssh is packed: the others come from the image, with their own modes.
    let mut arguments = vec!["--owner=0", "--group=0", "-C", &from, "-cf", &to, "root/.ssh"];
    arguments.extend(files.iter().map(|(name, _, _)| *name).filter(|name| !name.starts_with("root/")));
    command::run("pack the machine's own files", "tar", &arguments).map(drop)
}
