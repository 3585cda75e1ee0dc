//! The first node and an old host with one guest `web`, in namespaces of their own.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

pub(super) const UUID: &str = "5c0ffee0-0000-4000-8000-000000000100";

pub(super) struct Machines {
    root: tempfile::TempDir,
    /// All processes in the namespaces end when this process ends.
    keeper: Child,
}

impl Drop for Machines {
    fn drop(&mut self) {
        let _ = self.keeper.wait();
    }
}

impl Machines {
    pub(super) fn new() -> Self {
        // Use /tmp regardless of TMPDIR, because the path of a socket must be short.
        let (root, project) = (tempfile::tempdir_in("/tmp").unwrap(), env!("CARGO_MANIFEST_DIR"));
        let program = std::env::var("PROGRAM").unwrap_or(env!("CARGO_BIN_EXE_hapair").to_owned());
        let mut keeper = Command::new("unshare")
            .args(["-rmnpf", "--kill-child", "--mount-proc", &format!("{project}/tests/scripts/import/enter")])
            .arg(root.path())
            .args([program, format!("{project}/target/tools")])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let first_line = BufReader::new(keeper.stdout.take().unwrap()).lines().next();
        assert_eq!(first_line.unwrap().unwrap(), "ready");
        let machines = Self { root, keeper };
        let tpm = "<tpm><backend type='external'><source path='/run/hapair-tpm/web/socket'/></backend></tpm>";
        let definition = format!("<domain><name>web</name><uuid>{UUID}</uuid><devices>{tpm}</devices></domain>");
        machines.write("/etc/hapair/vms/web/web.xml", &definition);
        machines
    }

    /// A Proxmox host whose running guest has an 8 MiB disk on each of these storages, and these additional settings.
    pub(super) fn proxmox(storages: &[&str], settings: &str) -> Self {
        let machines = Self::new();
        machines.sh("cp /srv/qm /old");
        let line = |(number, storage)| format!("virtio{number}: {storage}:disk{number}\n");
        let disks: String = storages.iter().enumerate().map(line).collect();
        machines.write("/srv/config", &format!("memory: 64\nname: web\n{disks}{settings}"));
        machines.start_guest(storages);
        machines
    }

    /// A libvirt host whose running guest has one disk and these additional devices.
    pub(super) fn libvirt(devices: &str) -> Self {
        let machines = Self::new();
        machines.sh("cp /srv/virsh /old");
        let disk = "<disk type='file'><source file='/srv/disk0'/><target dev='vda'/><alias name='virtio0'/></disk>";
        let head = format!("<name>web</name><uuid>{UUID}</uuid><memory>65536</memory><os><type>hvm</type></os>");
        machines
            .write("/srv/config", &format!("<domain type='kvm'>{head}<devices>{disk}{devices}</devices>\n</domain>\n"));
        machines.start_guest(&["local"]);
        machines
    }

    fn start_guest(&self, storages: &[&str]) {
        for (number, storage) in storages.iter().enumerate() {
            let disk = format!("disk{number}");
            self.sh(&format!(
                "truncate -s 8M /srv/{disk} && yes {disk} | dd of=/srv/{disk} count=9 seek=5000 conv=notrunc"
            ));
            self.sh(&if *storage == "remote" {
                format!("qemu-nbd --fork -t -e 9 -f raw -k /run/{disk} /srv/{disk}; echo 'nbd+unix:///?socket=/run/{disk}' >>/srv/disks")
            } else {
                format!("echo /srv/{disk} >>/srv/disks")
            });
        }
        self.sh("/srv/guest start");
    }

    fn path(&self, path: &str) -> PathBuf {
        self.root.path().join(&path[1..])
    }

    pub(super) fn write(&self, path: &str, text: &str) {
        fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
        fs::write(self.path(path), text).unwrap();
    }

    pub(super) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path(path)).unwrap()
    }

    pub(super) fn has(&self, path: &str) -> bool {
        self.path(path).exists()
    }

    fn command(&self, script: &str) -> Command {
        let (pid, mut command) = (self.keeper.id(), Command::new("nsenter"));
        command.args(["-t", &pid.to_string(), "-U", "-m", "-n", "--preserve-credentials"]);
        command.args([&format!("--pid=/proc/{pid}/ns/pid_for_children"), "sh", "-ec", script]);
        command.env_clear().envs([("PATH", "/node:/usr/sbin:/usr/bin"), ("HOME", "/root")]);
        command
    }

    /// Runs a script on the node, and returns its output or its errors.
    pub(super) fn attempt(&self, script: &str) -> Result<String, String> {
        // Use files, not pipes, because a daemon would keep a pipe open.
        let status = self.command(&format!("exec </dev/null >/tmp/out 2>/tmp/errors; {script}")).status().unwrap();
        if status.success() { Ok(self.read("/tmp/out")) } else { Err(self.read("/tmp/errors")) }
    }

    #[track_caller]
    pub(super) fn sh(&self, script: &str) -> String {
        self.attempt(script).unwrap()
    }

    pub(super) fn guests(&self, names: &str) -> Vec<Value> {
        serde_json::from_str(&self.sh(&format!("hapair import-node guests -- old {names}"))).unwrap()
    }

    /// Runs the job as `vm import old web` would, with /srv/copyN for volume N. Returns the bytes that have crossed the link.
    pub(super) fn job(&self, goal: &str, timeout: u64) -> Result<u64, String> {
        let guest = self.guests("web").remove(0);
        assert_eq!(guest["obstacles"], json!([]));
        let disks = 0..guest["disks"].as_array().unwrap().len();
        let tpm = guest["definition"].as_str().unwrap().contains("<tpm").then_some(17);
        let targets: Vec<_> = disks.chain(tpm).map(|number| (number, format!("/srv/copy{number}"))).collect();
        let paths: Vec<&str> = targets.iter().map(|(_, path)| path.as_str()).collect();
        let import = json!({"host": "old", "guest": guest, "bridges": []});
        let order = json!({"import": import, "goal": goal, "timeout": timeout, "targets": targets});
        self.write("/run/hapair-backup/web/input", &order.to_string());
        let job = format!("truncate -s 8M {}; hapair import-node job import web", paths.join(" "));
        self.attempt(&job)?;
        Ok(self.read("/var/lib/hapair/job-web").lines().last().unwrap().split(' ').nth(1).unwrap().parse().unwrap())
    }

    pub(super) fn copy(&self) -> Result<u64, String> {
        self.job("Copy", 300)
    }

    pub(super) fn cut_over(&self) -> Result<u64, String> {
        self.job("CutOver", 300)
    }

    pub(super) fn is_disabled(&self) -> bool {
        self.guests("web")[0]["is_disabled"] == true
    }

    /// Asserts that the original guest is off and disabled, and that each disk was copied completely, including the
    /// write made at shutdown.
    #[track_caller]
    pub(super) fn assert_moved(&self) {
        assert!(self.attempt("/srv/guest runs").is_err() && self.is_disabled());
        self.sh(
            "for number in $(seq 0 $(($(wc -l </srv/disks) - 1))); do cmp /srv/disk$number /srv/copy$number >&2; done",
        );
        self.sh("qemu-io -r -f raw -c 'read -P 238 1M 64k' /srv/copy0");
    }

    /// Asserts that the cut-over fails with this message, and leaves the original guest running and enabled.
    #[track_caller]
    pub(super) fn assert_spared(&self, words: &str) {
        let error = self.cut_over().unwrap_err();
        assert!(error.contains(words), "{error}");
        assert!(self.attempt("/srv/guest runs").is_ok() && !self.is_disabled(), "{error}");
    }

    /// Changes the owner's password of the TPM with this state, which succeeds only if the TPM has the `old` one.
    pub(super) fn changes_tpm_password(&self, state: &str, old: &str, new: &str) -> bool {
        let options = "--server type=unixio,path=/run/tpm --flags not-need-init,startup-clear --terminate";
        let script = format!(". /srv/tools; exec swtpm socket --tpm2 --tpmstate {state} {options} 2>/tmp/swtpm");
        let (mut swtpm, began) = (self.command(&script).stdout(Stdio::null()).spawn().unwrap(), Instant::now());
        let mut socket = loop {
            if let Ok(socket) = UnixStream::connect(self.path("/run/tpm")) {
                break socket;
            }
            assert!(swtpm.try_wait().unwrap().is_none(), "swtpm does not start with {state}");
            assert!(began.elapsed() < Duration::from_secs(300));
            std::thread::sleep(Duration::from_millis(20));
        };
        let sized = |text: &str| [&u16::try_from(text.len()).unwrap().to_be_bytes(), text.as_bytes()].concat();
        let size = |bytes: usize| u32::try_from(bytes).unwrap().to_be_bytes();
        // TPM2_HierarchyChangeAuth for the owner, in a password session.
        let session = [&[0x40, 0, 0, 9, 0, 0, 0][..], &sized(old)].concat();
        let body = [&[0, 0, 1, 0x29, 0x40, 0, 0, 1][..], &size(session.len()), &session, &sized(new)].concat();
        socket.write_all(&[&[0x80, 2][..], &size(body.len() + 6), &body].concat()).unwrap();
        let mut reply = [0; 10];
        socket.read_exact(&mut reply).unwrap();
        drop(socket);
        swtpm.wait().unwrap();
        let _ = fs::remove_file(self.path("/run/tpm"));
        reply[6..] == [0; 4]
    }
}
