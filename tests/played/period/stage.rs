//! Simulates two machines of 2007, as far as an install can tell. Each has a root folder with the standard programs of
//! that time, and `tools.sh` stands in for all specialised software (DRBD 8.0.3, Heartbeat 2.1.2, Xen 3.1, m-a, init
//! scripts). The scripts that hapair sends really run, confined to that root.

#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, LazyLock, Mutex};

use hapair::node::{Cmd, Effect, Output, Transport, TransportError, batch};

/// Programs that a minimal Ubuntu 7.10 has and that the scripts may use. Later programs (`lsblk`, `wipefs`, `timeout`,
/// `truncate`, `sha256sum`, `systemctl`) are absent. docs/platforms.md documents this rule.
pub(crate) const ORDINARY: &[&str] = &[
    "awk", "basename", "cat", "chmod", "chown", "cmp", "cp", "cut", "date", "dd", "df", "dirname", "env", "expr",
    "false", "find", "flock", "fuser", "grep", "head", "id", "install", "ln", "ls", "mkdir", "mktemp", "mv", "od",
    "printf", "readlink", "rm", "rmdir", "sed", "setsid", "sh", "sha1sum", "sleep", "sort", "stat", "sync", "tail",
    "test", "touch", "tr", "true", "umount", "uniq", "wc", "xargs",
];

/// Programs that `tools.sh` simulates.
pub(crate) const SIMULATED: &[&str] = &[
    "apt-get",
    "blkid",
    "blockdev",
    "cibadmin",
    "cl_status",
    "crm_mon",
    "pidof",
    "debugfs.ocfs2",
    "depmod",
    "dpkg",
    "dpkg-query",
    "drbdadm",
    "drbdmeta",
    "drbdsetup",
    "getent",
    "hostname",
    "invoke-rc.d",
    "ip",
    "m-a",
    "mkfs.ocfs2",
    "modinfo",
    "modprobe",
    "mount",
    "sfdisk",
    "shutdown",
    "ssh",
    "ssh-keygen",
    "uname",
    "update-grub",
    "update-rc.d",
    "xm",
];

/// Files of `/proc` that only the kernel of 2007 has, or that must not come from the host. Their paths are rewritten to
/// `/Proc/...` (of equal length) in commands, and rewritten back in the output.
const PROC: &[&str] = &[
    "/proc/drbd",
    "/proc/mounts",
    "/proc/self/mountinfo",
    "/proc/swaps",
    "/proc/sys/kernel/osrelease",
    "/proc/sys/kernel/random/boot_id",
    "/proc/xen/capabilities",
    "/proc/net/tcp",
];

/// Bytes of the partition under DRBD.
const PARTITION: u64 = 256 << 20;

/// The public host keys of both machines. All tests share them, because generating a key takes as long as a test.
static HOST_KEYS: LazyLock<[String; 2]> = LazyLock::new(|| {
    let folder = tempfile::tempdir().unwrap();
    ["node1", "node2"].map(|name| {
        let (key, comment) = (folder.path().join(name), format!("root@{name}"));
        let words = ["-q", "-t", "rsa", "-b", "1024", "-N", "", "-C", &comment, "-f"];
        assert!(Command::new("ssh-keygen").args(words).arg(&key).status().unwrap().success());
        fs::read_to_string(key.with_extension("pub")).unwrap()
    })
});

/// Both machines and what they share.
pub(crate) struct Stage {
    folder: tempfile::TempDir,
    tools: PathBuf,
}

impl Stage {
    /// Two fresh machines: booted without Xen, with a DRBD module built for that kernel, and with their host names on
    /// 127.0.1.1.
    pub(crate) fn new() -> Arc<Self> {
        let tools = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/period/tools.sh");
        let stage = Self { folder: tempfile::tempdir().unwrap(), tools };
        for folder in ["drbd", "cib", "fs"] {
            fs::create_dir(stage.path(folder)).unwrap();
        }
        fs::File::create(stage.path("drbd/device")).unwrap().set_len(PARTITION - 65536).unwrap();
        for name in ["node1", "node2"] {
            stage.machine(name);
        }
        Arc::new(stage)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn machine(&self, name: &str) {
        let root = self.path(name);
        // Each machine has its own program folders, with links into the host's, which are read-only from inside.
        let make = |path: &str| fs::create_dir_all(root.join(path)).unwrap();
        for folder in [
            "usr/bin",
            "usr/sbin",
            "host",
            "host-dev",
            "proc",
            "pair",
            "dev",
            "etc/init.d",
            "etc/default",
            "etc/ssh",
            "root",
            "boot/grub",
            "srv",
            "stage",
            "drbd0",
        ] {
            make(folder);
        }
        for folder in ["tmp", "run", "var/lib/dpkg/updates", "var/log", "lib/modules", "sys/hypervisor", "sys/module"] {
            make(folder);
        }
        for level in 0..7 {
            make(&format!("etc/rc{level}.d"));
        }
        for (link, target) in [
            ("bin", "usr/bin"),
            ("sbin", "usr/sbin"),
            ("lib64", "usr/lib64"),
            ("usr/lib", "/host/lib"),
            ("usr/lib64", "/host/lib64"),
        ] {
            symlink(target, root.join(link)).unwrap();
        }
        // Each machine has its own /lib for its modules, but the loader and its libraries are looked up there too.
        for entry in fs::read_dir("/usr/lib").unwrap() {
            let library = entry.unwrap().file_name().into_string().unwrap();
            if library.ends_with("-linux-gnu") {
                symlink(format!("/usr/lib/{library}"), root.join("lib").join(library)).unwrap();
            }
        }
        // Copy in a separate process: a file that this process writes may be inherited open by another test's child,
        // and then can't be executed.
        let install =
            Command::new("install").args(["-m", "755"]).arg(&self.tools).arg(root.join("stage/tool")).status();
        assert!(install.unwrap().success());
        for program in SIMULATED {
            symlink("/stage/tool", root.join("usr/sbin").join(program)).unwrap();
        }
        for program in ORDINARY {
            let place = ["/usr/bin", "/usr/sbin"].map(|folder| Path::new(folder).join(program));
            // Resolve links through /etc/alternatives, which these machines do not have.
            let real = place.iter().find_map(|path| path.canonicalize().ok());
            let real = real.unwrap_or_else(|| panic!("there is no {program} here"));
            let inside = Path::new("/host").join(real.strip_prefix("/usr").unwrap());
            symlink(inside, root.join("usr/bin").join(program)).unwrap();
        }
        let write = |path: &str, text: &str| {
            let path = root.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write("etc/passwd", "root:x:0:0:root:/root:/bin/sh\n");
        write("etc/group", "root:x:0:\n");
        write(
            "etc/lsb-release",
            "DISTRIB_ID=Ubuntu\nDISTRIB_RELEASE=7.10\nDISTRIB_CODENAME=gutsy\nDISTRIB_DESCRIPTION=\"Ubuntu 7.10\"\n",
        );
        write("etc/hostname", &format!("{name}\n"));
        write("etc/hosts", &format!("127.0.0.1\tlocalhost\n127.0.1.1\t{name}\n"));
        write("etc/modules", "loop\n");
        write(
            "boot/grub/menu.lst",
            "default\t\t0\n\ntimeout\t\t3\n\n# xenhopt=\n# xenkopt=console=tty0\n## ## End Default Options ##\n\ntitle\t\tUbuntu 7.10, kernel 2.6.22-14-generic\nroot\t\t(hd0,0)\nkernel\t\t/boot/vmlinuz-2.6.22-14-generic root=/dev/sda1 ro quiet\n",
        );
        write(
            "srv/vm01.cfg",
            "name = 'vm01'\nmemory = 256\nbootloader = '/usr/bin/pygrub'\ndisk = [ 'tap:aio:/drbd0/xen/vm01/vm01-disk0.img,xvda,w' ]\n",
        );
        write("Proc/name", &format!("{name}\n"));
        write("Proc/nodename", &format!("{name}\n"));
        write("Proc/mounts", "/dev/sda1 / ext3 rw,errors=remount-ro 0 0\n");
        write("Proc/swaps", "Filename\tType\tSize\tUsed\tPriority\n/dev/sda2 partition 979956 0 -1\n");
        write("Proc/sys/kernel/osrelease", "2.6.22-14-generic\n");
        write("Proc/sys/kernel/random/boot_id", &format!("boot-{name}\n"));
        write("Proc/xen/none", "");
        write("Proc/net/tcp", "  sl  local_address rem_address   st\n");
        write("lib/modules/2.6.22-14-generic/kernel/drivers/block/drbd.ko", "");
        write("var/lib/dpkg/installed", "util-linux\nopenssh-server\n");
        for (file, text) in [("size", PARTITION / 512), ("start", 8_000_000), ("ro", 0)] {
            write(&format!("sys/block/sda/sda3/{file}"), &format!("{text}\n"));
        }
        write("sys/block/sda/size", "160836480\n");
        fs::File::create(root.join("dev/sda3")).unwrap().set_len(PARTITION).unwrap();
        fs::write(root.join("dev/sda"), "").unwrap();
        // The DRBD device has the same content on both machines, and appears once the resource is up.
        fs::hard_link(self.path("drbd/device"), root.join("dev/.drbd0")).unwrap();
        for device in ["null", "zero", "urandom"] {
            symlink(Path::new("/host-dev").join(device), root.join("dev").join(device)).unwrap();
        }
        write("etc/ssh/ssh_host_rsa_key.pub", &HOST_KEYS[usize::from(name == "node2")]);
    }

    /// Adds a line to the command logs of both machines.
    pub(crate) fn head(&self, text: &str) {
        for name in ["node1", "node2"] {
            let path = self.path(&format!("log.{name}"));
            let mut file = fs::OpenOptions::new().create(true).append(true).open(path).unwrap();
            writeln!(file, "{text}").unwrap();
        }
    }

    fn note(&self, name: &str, text: &str) {
        let path = self.path(&format!("log.{name}"));
        let mut file = fs::OpenOptions::new().create(true).append(true).open(path).unwrap();
        writeln!(file, "{text}").unwrap();
    }

    /// A machine's command log, with one line for each command.
    pub(crate) fn log(&self, name: &str) -> String {
        fs::read_to_string(self.path(&format!("log.{name}"))).unwrap_or_default()
    }

    /// A file of a machine.
    pub(crate) fn file(&self, name: &str, path: &str) -> String {
        fs::read_to_string(self.path(name).join(path)).unwrap_or_else(|error| panic!("{name}: {path}: {error}"))
    }

    fn run(&self, name: &str, cmd: &Cmd) -> Output {
        const ENTER: &str = r#"
            set -e
            pair=$1 root=$1/$2; shift 2
            mount --rbind /proc "$root/proc"
            mount --rbind /dev "$root/host-dev"
            mount -o bind,ro /usr "$root/host"
            mount --bind "$pair" "$root/pair"
            if grep -q ' /drbd0 ocfs2 ' "$root/Proc/mounts"; then mount --bind "$pair/fs" "$root/drbd0"; fi
            exec chroot "$root" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C "$@"
        "#;
        let there = |text: &str| {
            let mut text = text.to_owned();
            for path in PROC {
                text = text.replace(path, &path.replace("/proc/", "/Proc/"));
            }
            text
        };
        let mut words: Vec<String> = vec!["--mount".to_owned()];
        if !rustix::process::geteuid().is_root() {
            words.extend(["--user", "--map-root-user"].map(str::to_owned));
        }
        words.extend(["sh", "-c", ENTER, "sh"].map(str::to_owned));
        words.extend([self.folder.path().display().to_string(), name.to_owned()]);
        // The devices are files here.
        words.extend(cmd.argv.iter().map(|word| there(word).replace("[ -b ", "[ -e ").replace("[ ! -b ", "[ ! -e ")));
        let mut child = Command::new("unshare")
            .args(&words)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let input = match std::str::from_utf8(&cmd.stdin) {
            Ok(text) => there(text).replace("[ -b ", "[ -e ").replace("[ ! -b ", "[ ! -e ").into_bytes(),
            Err(_) => cmd.stdin.clone(),
        };
        let mut stdin = child.stdin.take().unwrap();
        let writer = std::thread::spawn(move || {
            let _ = stdin.write_all(&input);
        });
        let output = child.wait_with_output().unwrap();
        writer.join().unwrap();
        let back = |bytes: Vec<u8>| match String::from_utf8(bytes) {
            Ok(text) => text.replace("/Proc/", "/proc/").into_bytes(),
            Err(error) => error.into_bytes(),
        };
        Output { code: output.status.code().unwrap_or(137), stdout: back(output.stdout), stderr: back(output.stderr) }
    }
}

/// The connection to one of the machines, which can be dropped at a chosen write.
pub(crate) struct Wire {
    stage: Arc<Stage>,
    name: &'static str,
    cut: Arc<Mutex<Option<(usize, bool)>>>,
}

impl Wire {
    /// `cut` contains the number of writes (on both machines) until the connection is dropped, and whether that happens
    /// after the write has taken effect.
    pub(crate) fn new(stage: &Arc<Stage>, name: &'static str, cut: &Arc<Mutex<Option<(usize, bool)>>>) -> Self {
        Self { stage: Arc::clone(stage), name, cut: Arc::clone(cut) }
    }

    /// `Some(after)` if the connection is dropped at this write, where `after` means that the write takes effect first.
    fn cut(&self) -> Option<bool> {
        let mut cut = self.cut.lock().unwrap();
        match *cut {
            Some((0, after)) => Some(after),
            Some((left, after)) => {
                *cut = Some((left - 1, after));
                None
            }
            None => None,
        }
    }
}

impl Transport for Wire {
    fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        let lost = || TransportError::Dropped("cut by the test".to_owned());
        if cmd.effect == Effect::Read {
            return Ok(self.stage.run(self.name, cmd));
        }
        let cut = self.cut();
        if cut == Some(false) {
            return Err(lost());
        }
        // For a whole-file write, the path and the mode are the script's first arguments.
        if let [shell, _, script, _, path, mode, ..] = cmd.argv.as_slice() {
            let edits = script.starts_with("# Changes a file");
            if shell == "sh" && path.starts_with('/') && (edits || !cmd.stdin.is_empty()) {
                let mode = if edits { "keep" } else { mode.as_str() };
                self.stage.note(self.name, &format!("(writes {path}, mode {mode})"));
            }
        }
        let output = self.stage.run(self.name, cmd);
        if cut.is_some() { Err(lost()) } else { Ok(output) }
    }

    fn exec_all(&self, reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
        batch::exec(self, reads)
    }
}
