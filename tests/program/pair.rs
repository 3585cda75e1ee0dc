//! Two fresh Debian machines, as far as an SSH login can tell. Each is a folder behind a real sshd, with the host's
//! programs and its own host name, network and processes. Writes stay inside the folder.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

use crate::sshd::{Sshd, free_port, until, whoami};

/// Turns a folder into a machine with its own host name, network and processes, which runs until it is killed.
const BOOT: &str = r#"
set -e
mount --rbind "$1" "$1"
cd "$1"
mount --bind /usr usr
# A fresh machine has none of the cluster's programs, whatever is installed here.
mount --bind /usr host
for folder in bin sbin; do
    mount -t tmpfs tmpfs usr/$folder
    (cd usr/$folder && ln -s ../../host/$folder/* . &&
        rm -f crm* cibadmin stonith* pacemaker* corosync* sbd drbd* o2cb* ./*.ocfs2 lv* pv* vg* virsh xl ipmitool unattended-upgrade*)
done
mount --bind local usr/local
mount -t proc proc proc
mount --bind boot_id proc/sys/kernel/random/boot_id
mount --bind cpuinfo proc/cpuinfo
mount -t sysfs sysfs sys
for folder in dev run tmp; do mount -t tmpfs tmpfs $folder; done
mkdir dev/shm
for device in null zero urandom; do : >dev/$device; mount --bind /dev/$device dev/$device; done
hostname "$(cat etc/hostname)"
ip link set lo up
ip link add eth1 type veth peer name far
ip link set eth1 up
ip link set far up
ip addr add "$(cat address)/24" dev eth1
: >run/booted
exec chroot . sleep infinity
"#;

/// Runs an SSH command on one of the machines, selected by the port.
const ENTER: &str = r#"#!/bin/sh
root=${0%/*}/${SSH_CONNECTION##* }
# Without power, a connection that exists falls silent, and a new one fails.
connection=$root.from-$(echo "$SSH_CONNECTION" | cut -d ' ' -f 2)
if [ -e "$root.off" ]; then
    while [ -e "$root.off" ] && [ -e "$connection" ]; do sleep 0.2; done
    kill -KILL $PPID
    exit 1
fi
: >"$connection"
machine=/proc/$(cat "$root.pid")
exec nsenter --preserve-credentials --user="$machine/ns/user" --mount="$machine/ns/mnt" --uts="$machine/ns/uts" \
    --net="$machine/ns/net" --pid="$machine/ns/pid_for_children" chroot "$root" /usr/bin/env -i HOME=/root \
    PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin SSH_CONNECTION="$SSH_CONNECTION" sh -c "$SSH_ORIGINAL_COMMAND"
"#;

/// The BMC passwords, which must not appear in any output.
const SECRETS: [&str; 2] = ["geheim-eins", "geheim-zwei"];

pub(crate) struct Pair {
    sshd: Sshd,
    ports: [u16; 2],
    /// The process that keeps each machine running.
    machines: Vec<Child>,
}

impl Drop for Pair {
    fn drop(&mut self) {
        for machine in &mut self.machines {
            let _ = machine.kill();
            let _ = machine.wait();
        }
    }
}

impl Pair {
    pub(crate) fn new() -> Self {
        let second = free_port();
        let sshd = Sshd::start(&format!("Port {second}\nForceCommand HERE/enter"));
        let mut pair = Self { ports: [sshd.port, second], sshd, machines: Vec::new() };
        until("sshd listens for the second machine", || TcpStream::connect(("127.0.0.1", second)).is_ok());
        pair.program("enter", ENTER);
        for number in [1, 2] {
            pair.machine(number);
            pair.boot(number);
        }
        let key = fs::read_to_string(pair.sshd.path("host.pub")).unwrap();
        let known: String = pair.ports.iter().map(|port| format!("[127.0.0.1]:{port} {key}")).collect();
        fs::write(pair.sshd.path("users"), known).unwrap();
        let [one, two] = pair.ports.map(|port| format!("ssh: '{}@127.0.0.1:{port}'", whoami()));
        let answers = format!(
            "cluster: web\nnodes:\n  - {{ name: node1, {one}, address: 10.77.0.1 }}\n  - {{ name: node2, {two}, address: 10.77.0.2 }}\n\
             storage: {{ device: /dev/sda3, layout: ocfs2 }}\nhypervisor: {{ kind: xen }}\nfencing:\n  method: ipmi\n  node1: {{ address: 192.0.2.11, user: admin, password: {} }}\n  \
             node2: {{ address: 192.0.2.12, user: admin, password: {} }}\nvms: []\n",
            SECRETS[0], SECRETS[1]
        );
        fs::write(pair.sshd.path("web.yaml"), answers).unwrap();
        pair
    }

    /// Where the answers, the keys and the state folder are.
    pub(crate) fn place(&self) -> PathBuf {
        self.sshd.dir.path().to_owned()
    }

    /// The folder of a machine.
    pub(crate) fn root(&self, number: usize) -> PathBuf {
        self.sshd.path(&self.ports[number - 1].to_string())
    }

    pub(crate) fn set_power(&self, number: usize, on: bool) {
        let marker = self.root(number).with_extension("off");
        if on { fs::remove_file(marker) } else { fs::write(marker, "") }.unwrap();
    }

    fn machine(&self, number: usize) {
        let root = self.root(number);
        for folder in [
            "usr",
            "host",
            "proc",
            "sys",
            "dev",
            "run",
            "tmp",
            "boot",
            "root",
            "mnt",
            "srv",
            "etc",
            "local/bin",
            "var/lib",
        ] {
            fs::create_dir_all(root.join(folder)).unwrap();
        }
        for link in ["bin", "sbin", "lib", "lib64"] {
            symlink(format!("usr/{link}"), root.join(link)).unwrap();
        }
        // Debian provides awk through /etc/alternatives, which these machines lack.
        symlink(fs::canonicalize("/usr/bin/awk").unwrap(), root.join("local/bin/awk")).unwrap();
        let release =
            "PRETTY_NAME=\"Debian GNU/Linux 12 (bookworm)\"\nID=debian\nVERSION_ID=\"12\"\nVERSION_CODENAME=bookworm\n";
        for (name, text) in [
            ("etc/os-release", release),
            ("etc/passwd", "root:x:0:0:root:/root:/bin/sh\n"),
            ("etc/group", "root:x:0:\n"),
            ("etc/hostname", &format!("node{number}\n")),
            ("etc/hosts", &format!("127.0.0.1\tlocalhost\n127.0.1.1\tnode{number}\n")),
            ("etc/machine-id", &format!("{number:032x}\n")),
            ("boot_id", &format!("boot-of-node{number}\n")),
            ("cpuinfo", "vendor_id\t: GenuineIntel\nmodel name\t: Xeon\nflags\t\t: fpu vmx\n"),
            ("address", &format!("10.77.0.{number}\n")),
        ] {
            fs::write(root.join(name), text).unwrap();
        }
        let port = self.ports[number - 1];
        // Pretend that the kernel has all modules. `sudo` is a no-op, because every user is root inside.
        self.program(&format!("{port}/local/bin/modinfo"), "#!/bin/sh\necho 8.4.11\n");
        self.program(&format!("{port}/local/bin/sudo"), "#!/bin/sh\nshift\nexec \"$@\"\n");
    }

    fn boot(&mut self, number: usize) {
        let root = self.root(number);
        let machine = Command::new("unshare")
            .args([
                "--map-root-user",
                "--mount",
                "--uts",
                "--net",
                "--pid",
                "--fork",
                "--kill-child",
                "sh",
                "-c",
                BOOT,
                "sh",
            ])
            .arg(&root)
            .spawn()
            .unwrap();
        fs::write(root.with_extension("pid"), machine.id().to_string()).unwrap();
        let booted = self.run_folder(number).join("booted");
        self.machines.push(machine);
        until("the machine is up", || booted.exists());
    }

    /// The machine's /run, which is only visible inside its mount namespace.
    fn run_folder(&self, number: usize) -> PathBuf {
        let pid = fs::read_to_string(self.root(number).with_extension("pid")).unwrap();
        format!("/proc/{pid}/root{}/run", self.root(number).display()).into()
    }

    /// Writes an executable in a separate process: a file that this process writes may be inherited open by another
    /// test's child, and then can't be executed.
    pub(crate) fn program(&self, name: &str, text: &str) {
        fs::write(self.sshd.path("text"), text).unwrap();
        let (from, to) = (self.sshd.path("text"), self.sshd.path(name));
        assert!(Command::new("install").args(["-m", "755"]).arg(from).arg(to).status().unwrap().success());
    }

    /// All that is on both machines: each path with its mode and, for a file, its content.
    pub(crate) fn content(&self) -> BTreeMap<PathBuf, (u32, Vec<u8>)> {
        fn add(path: &Path, all: &mut BTreeMap<PathBuf, (u32, Vec<u8>)>) {
            let about = fs::symlink_metadata(path).unwrap();
            let bytes = if about.is_file() { fs::read(path).unwrap() } else { Vec::new() };
            all.insert(path.to_owned(), (about.permissions().mode(), bytes));
            if about.is_dir() {
                for entry in fs::read_dir(path).unwrap() {
                    add(&entry.unwrap().path(), all);
                }
            }
        }
        let mut all = BTreeMap::new();
        for number in [1, 2] {
            add(&self.root(number), &mut all);
        }
        all
    }

    /// Prepares a hapair command with these arguments and the pair's answers.
    pub(crate) fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_hapair"));
        command.args(words).arg("--answers").arg(self.sshd.path("web.yaml"));
        command.arg("--state-dir").arg(self.sshd.path("state"));
        command.arg("--identity").arg(self.sshd.path("user")).arg("--ssh-config").arg(self.sshd.path("client"));
        command.env("NO_COLOR", "1").env("XDG_RUNTIME_DIR", self.sshd.dir.path());
        command
    }

    pub(crate) fn hapair(&self, words: &[&str]) -> (i32, String) {
        run(self.command(words))
    }
}

/// Runs hapair without a terminal, and returns the exit code and all output. Asserts that the output contains no
/// secret.
pub(crate) fn run(mut command: Command) -> (i32, String) {
    let Output { status, stdout, stderr } = command.stdin(Stdio::null()).output().unwrap();
    let said = format!("{}{}", String::from_utf8_lossy(&stdout), String::from_utf8_lossy(&stderr));
    assert_no_secret(&said);
    (status.code().unwrap(), said)
}

pub(crate) fn assert_no_secret(said: &str) {
    assert!(!SECRETS.iter().any(|secret| said.contains(secret)), "a password was shown:\n{said}");
}
