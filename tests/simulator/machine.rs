//! A simulated machine: a persistent root file system, and a new process namespace for each boot.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal};
use serde::{Deserialize, Serialize};

use crate::call::Reply;
use crate::clock::{SECOND, Time};
use crate::world::{self, World};
use crate::{apt, corosync, drbd, guest, hardware, journal, lvm, pacemaker, ssh, systemd};

pub(crate) const NAMES: [&str; 3] = ["node1", "node2", "witness"];
pub(crate) const WITNESS: usize = 2;
/// The file from which `native/fake.c` learns which machine it runs on.
const IDENTITY: &str = "/sys/boot";
/// The time from power-on to the first process.
const FIRMWARE: Time = 15 * SECOND;

const MOUNT: &str = r#"mkdir -p disk/root disk/work dev/shm dev/pts dev/hapair dev/volumes root run sys
    mount -t overlay overlay -o "userxattr,lowerdir=$1,upperdir=$PWD/disk/root,workdir=$PWD/disk/work" root
    for folder in dev run sys; do echo "$PWD/$folder $PWD/root/$folder none bind"; done >fstab
    for device in null zero urandom fuse; do
        [ ! -e /dev/$device ] || { : >dev/$device; echo "/dev/$device $PWD/root/dev/$device none bind"; }
    done >>fstab
    : >dev/watchdog; echo "/dev/null $PWD/root/dev/watchdog none bind" >>fstab
    echo "${PWD%/*/*}/shared $PWD/root/simulator none rbind" >>fstab
    ln -sfn pts/ptmx dev/ptmx; echo "devpts $PWD/root/dev/pts devpts newinstance,ptmxmode=600" >>fstab
    mount --all --fstab fstab"#;
const FRESH: &str = r#"echo "$1" >root/etc/hostname; printf '127.0.0.1\tlocalhost\n127.0.1.1\t%s\n' "$1" >root/etc/hosts
    tr -d - </proc/sys/kernel/random/uuid >root/etc/machine-id; ln -sfn /proc/self/fd dev/fd; ln -sfn fd/0 dev/stdin
    ln -sfn fd/1 dev/stdout
    ssh-keygen -q -t ed25519 -N '' -C '' -f root/etc/ssh/ssh_host_ed25519_key"#;
/// Starts a machine's first process, which prints its id and lives until its input is closed. /proc is mounted
/// read-only, because it belongs to the host's kernel.
const INIT: &str = r#"read -r pid _ </proc/self/stat; hostname "$2"; mount -t proc -o ro proc "$1/proc"
    exec chroot "$1" sh -c "echo $pid; exec env --ignore-signal=CHLD cat""#;

/// The error of any operation that ends because its machine has powered off.
#[derive(Debug)]
pub(crate) struct PoweredOff;

impl std::fmt::Display for PoweredOff {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str("the machine has gone off")
    }
}

impl std::error::Error for PoweredOff {}

/// The fake programs' persistent state on a machine's disks.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Disks {
    pub(crate) lvm: lvm::Lvm,
    pub(crate) packages: apt::Packages,
    pub(crate) journal: journal::Journal,
}

pub(crate) struct Machine {
    pub(crate) folder: PathBuf,
    pub(crate) disks: Disks,
    pub(crate) system: Option<System>,
    boots_at: Option<Time>,
    /// The machine stays off when its BMC powers it on.
    pub(crate) is_broken: bool,
    pub(crate) has_bmc: bool,
}

/// The state that a machine loses when it powers off.
pub(crate) struct System {
    pub(crate) boot: Boot,
    pub(crate) began: Time,
    init: Daemon,
    /// The path of the program `native/enter.c`.
    enter: PathBuf,
    /// What was last written to the files that show the simulated state.
    published: BTreeMap<String, String>,
    pub(crate) systemd: systemd::Manager,
    pub(crate) drbd: BTreeMap<String, drbd::Resource>,
    pub(crate) guests: BTreeMap<String, guest::Guest>,
    pub(crate) corosync: Option<corosync::Corosync>,
    pub(crate) pacemaker: Option<pacemaker::Pacemaker>,
    /// Whether a filter drops Corosync's packets on each link.
    pub(crate) drops_udp: [bool; 2],
}

impl Machine {
    /// Without `disks`, the machine is a fresh Debian whose host key the administrator knows.
    pub(crate) fn new(room: &Path, image: &Path, node: usize, disks: Option<Disks>) -> Result<Self> {
        let folder = room.join(format!("machines/{}", node + 1));
        shell(&folder, MOUNT, &[image.to_str().unwrap()])?;
        let is_fresh = disks.is_none();
        let machine = Self {
            folder,
            disks: disks.unwrap_or_default(),
            system: None,
            boots_at: None,
            is_broken: false,
            has_bmc: true,
        };
        if is_fresh {
            shell(&machine.folder, FRESH, &[NAMES[node]])?;
            let mut known = fs::File::options().create(true).append(true).open(room.join("desk/.ssh/known_hosts"))?;
            writeln!(known, "{} {}", ssh::login_address(node), ssh::host_key(&machine))?;
        }
        Ok(machine)
    }

    /// Replaces a powered-off machine with a fresh Debian that has another host key.
    pub(crate) fn replace(&mut self, image: &Path, node: usize) -> Result<()> {
        shell(
            &self.folder,
            &format!("umount -l root; rm -rf disk/* dev/hapair dev/mapper dev/volumes\n{MOUNT}"),
            &[image.to_str().unwrap()],
        )?;
        self.disks = Disks::default();
        shell(&self.folder, FRESH, &[NAMES[node]])
    }

    pub(crate) fn is_on(&self) -> bool {
        self.system.is_some() || self.boots_at.is_some()
    }

    /// Where the simulator finds a file of this machine.
    pub(crate) fn path(&self, path: &str) -> PathBuf {
        self.folder.join(format!("root{path}"))
    }

    /// Reads a file of this machine; empty if there is no such file.
    pub(crate) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path(path)).unwrap_or_default()
    }

    /// The names in a folder, sorted.
    pub(crate) fn list(&self, folder: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path(folder)).into_iter().flatten().flatten();
        let mut names: Vec<String> = entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
        names.sort();
        names
    }

    /// Replaces a file atomically.
    pub(crate) fn write(&self, path: &str, text: &str) -> Result<()> {
        let path = self.path(path);
        let new = path.with_file_name(".new");
        let create = |_| fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(&new, text));
        fs::write(&new, text)
            .or_else(create)
            .and_then(|()| fs::rename(&new, &path))
            .with_context(|| path.display().to_string())
    }

    /// Like [`Self::write`], but skips the write if the text is unchanged. Returns the replaced text.
    pub(crate) fn publish(&mut self, path: &str, text: &str) -> Result<Option<String>> {
        if self.system.as_ref().unwrap().published.get(path).is_some_and(|old| old == text) {
            return Ok(None);
        }
        self.write(path, text)?;
        Ok(self.system.as_mut().unwrap().published.insert(path.to_owned(), text.to_owned()))
    }

    pub(crate) fn remove(&mut self, path: &str) {
        let _ = fs::remove_file(self.path(path));
        self.system.as_mut().map(|system| system.published.remove(path));
    }

    pub(crate) fn link(&mut self, path: &str, target: &str) -> Result<()> {
        self.remove(path);
        fs::create_dir_all(self.path(path).parent().unwrap())?;
        Ok(std::os::unix::fs::symlink(target, self.path(path))?)
    }
}

impl System {
    /// A program on this machine, in a process group of its own.
    pub(crate) fn command(&self, words: &[impl AsRef<str>]) -> Command {
        let mut command = Command::new(&self.enter);
        command.arg(&self.init.pid);
        command.args(words.iter().map(AsRef::as_ref)).env_clear().envs([("HOME", "/root"), ("USER", "root")]);
        command.env("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin").process_group(0);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }
}

/// One boot of a machine. Every operation on it fails with [`PoweredOff`] once that boot has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Boot {
    pub(crate) node: usize,
    number: u64,
}

impl Boot {
    pub(crate) fn is_current(self, world: &World) -> bool {
        world.system(self.node).is_some_and(|system| system.boot == self)
    }

    pub(crate) fn change<T>(self, work: impl FnOnce(&mut World) -> Result<T>) -> Result<T> {
        world::change(|world| if self.is_current(world) { work(world) } else { Err(PoweredOff.into()) })
    }

    /// Accesses the world without triggering any reactions.
    pub(crate) fn query<T>(self, work: impl FnOnce(&mut World) -> T) -> Result<T> {
        let mut world = world::lock();
        if self.is_current(&world) { Ok(work(&mut world)) } else { Err(PoweredOff.into()) }
    }

    /// Returns whether the condition has come true within these seconds.
    pub(crate) fn wait(self, seconds: u64, mut is_ready: impl FnMut(&mut World) -> bool) -> Result<bool> {
        let (limit, mut result) = (self.query(|world| (world.now() / SECOND).saturating_add(seconds))?, false);
        world::wait(|world| {
            result = self.is_current(world) && is_ready(world);
            result || !self.is_current(world) || world.now() / SECOND >= limit
        });
        self.query(|_| result)
    }

    pub(crate) fn sleep(self, seconds: u64) -> Result<()> {
        self.wait(seconds, |_| false).map(drop)
    }

    /// Runs a program to its end.
    pub(crate) fn run(self, words: &[&str]) -> Result<Reply> {
        let output = self.query(|world| world.on(self.node).command(words).spawn())??.wait_with_output()?;
        self.query(|_| output.into())
    }
}

/// A process that prints its id and then idles, so that `pidof` and /proc show it. The process ends on drop.
pub(crate) struct Daemon {
    child: Child,
    pub(crate) pid: String,
}

impl Daemon {
    pub(crate) fn start(command: &mut Command) -> Result<Self> {
        let (mut child, mut pid) =
            (command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::inherit()).spawn()?, String::new());
        BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut pid)?;
        ensure!(pid.pop().is_some(), "{command:?} does not start");
        Ok(Self { child, pid })
    }

    pub(crate) fn is_alive(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        // Waiting closes the child's input, which makes the child exit.
        let _ = self.child.wait();
    }
}

/// Sends a signal to a program of [`System::command`] and its children, if they still run.
pub(crate) fn signal(group: Pid, signal: Signal) {
    let _ = rustix::process::kill_process_group(group, signal);
}

/// Runs a script outside the machines.
pub(crate) fn shell(folder: &Path, script: &str, arguments: &[&str]) -> Result<()> {
    let status = Command::new("sh").args(["-ec", script, "sh"]).args(arguments).current_dir(folder).status()?;
    ensure!(status.success(), "in {}: {script:.200}", folder.display());
    Ok(())
}

pub(crate) fn power_on(world: &mut World, node: usize) {
    if !world.machines[node].is_on() && !world.machines[node].is_broken {
        world.machines[node].boots_at = Some(world.now() + FIRMWARE);
    }
}

pub(crate) fn power_off(world: &mut World, node: usize) {
    world.machines[node].boots_at = None;
    if world.system(node).is_some() {
        journal::log(world, node, "kernel", "the power is off");
        world.machines[node].system = None;
    }
}

pub(crate) fn reset(world: &mut World, node: usize) {
    power_off(world, node);
    power_on(world, node);
}

pub(crate) fn boot(world: &mut World, node: usize) -> Result<()> {
    let (boot, began, id) = (Boot { node, number: world.serial() }, world.now(), world.uuid());
    let machine = &mut world.machines[node];
    let mut init = Command::new("nsenter");
    init.arg(format!("--net=/run/netns/{}", node + 1))
        .args(["unshare", "--mount", "--pid", "--uts", "--fork", "sh", "-ec"]);
    init.arg(format!("rm -rf run/* sys/* dev/shm/* dev/hapair/* dev/hapair_* dev/mapper dev/drbd*\n{INIT}")).args([
        "sh",
        "root",
        NAMES[node],
    ]);
    let init = Daemon::start(init.current_dir(&machine.folder))?;
    let (published, systemd, drbd, guests, drops_udp) = Default::default();
    machine.system = Some(System {
        boot,
        began,
        init,
        enter: world.image.join(crate::image::ENTER),
        published,
        systemd,
        drbd,
        guests,
        corosync: None,
        pacemaker: None,
        drops_udp,
    });
    machine.write(IDENTITY, &serde_json::to_string(&boot)?)?;
    machine.write("/sys/proc/sys/kernel/random/boot_id", &format!("{id}\n"))?;
    hardware::describe(machine, node)?;
    if !machine.disks.lvm.is_manual() {
        lvm::activate(machine)?;
    }
    machine.disks.journal.begin_boot();
    journal::log(world, node, "kernel", "booting");
    world::spawn(move || systemd::boot(boot));
    Ok(())
}

pub(crate) fn react(world: &mut World, node: usize) -> Result<()> {
    let now = world.now();
    if world.machines[node].boots_at.take_if(|time| *time <= now).is_some() {
        boot(world, node)?;
    }
    let Some(system) = world.system(node) else { return Ok(()) };
    // Nothing depends on the witness's uptime.
    let uptime = if node == WITNESS { 0 } else { now / SECOND - system.began / SECOND };
    world.machines[node].publish("/sys/proc/uptime", &format!("{uptime}.00 0.00\n")).map(drop)
}
