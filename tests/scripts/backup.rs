//! The nodes' backup program, with the real restic, and a folder in place of the node.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use hapair::plan::template::Templates;
use serde_json::{Value, json};

use crate::executable;

const OWN: &str = "aaaaaaaa11111111";
const OTHER: &str = "bbbbbbbb22222222";

/// The second node of a pair with one mirror per VM. Its peer is down until it gets one.
struct Node(tempfile::TempDir);

fn wait_until(what: &str, happened: impl Fn() -> bool) {
    let began = Instant::now();
    while !happened() {
        assert!(began.elapsed() < Duration::from_secs(300), "{what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

impl Node {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_str().unwrap().to_owned();
        let values = json!({
            "cluster": "office",
            "backup": { "schedule": "daily", "at": "02:00", "keep": "--keep-last 1", "freeze": true },
            "storage": { "shared_mount": "" },
            "hypervisor": { "kind": "kvm" },
            "node": { "number": 1 },
            "peer": { "name": "node1" },
        });
        let mut program = Templates::load(None).unwrap().render("backup/program.tera", &values).unwrap();
        for path in ["/etc/hapair", "/var/lib/hapair", "/var/cache/", "/run/", "/proc/drbd"] {
            program = program.replace(path, &format!("{root}{path}"));
        }
        // RESTIC names another release of it.
        program = program.replace("/usr/bin/restic", &std::env::var("RESTIC").unwrap_or("/usr/bin/restic".to_owned()));
        for path in ["etc/hapair/backup/vms", "var/lib/hapair", "proc", "bin", "run/hapair-backup/web"] {
            fs::create_dir_all(folder.path().join(path)).unwrap();
        }
        let node = Self(folder);
        node.write("program", &program.replace(" PATH=", &format!(" PATH={root}/bin:")));
        node.write("etc/hapair/backup/copy.pl", include_str!("../../src/plan/action/disk_copy/copy.pl"));
        let settings = format!("RESTIC_REPOSITORY={root}/my backups\nRESTIC_PASSWORD=$(it's) \"text\"\\\n");
        node.write("etc/hapair/backup/settings", &settings);
        node.write("var/lib/hapair/record", &format!("hapair-record=1\ninstall={OWN}\nnode=node2\n"));
        node.stand_in("ssh", "exit 255");
        for program in ["drbdadm", "dmsetup", "crm_resource", "sync"] {
            node.stand_in(program, "");
        }
        node
    }

    fn with_repository() -> Self {
        let node = Self::new();
        node.run("restic init").unwrap();
        node
    }

    /// Another machine of the same host name, with the same repository.
    fn neighbour(&self, install: &str) -> Self {
        let node = Self::new();
        fs::copy(self.path("etc/hapair/backup/settings"), node.path("etc/hapair/backup/settings")).unwrap();
        node.write("var/lib/hapair/record", &format!("hapair-record=1\ninstall={install}\nnode=node1\n"));
        node
    }

    fn peer(&self) -> Self {
        let peer = self.neighbour(OWN);
        for (from, to) in [(self, &peer), (&peer, self)] {
            from.stand_in(
                "ssh",
                &format!("for last; do :; done; exec sh {} ${{last#* }}", to.path("program").display()),
            );
        }
        peer
    }

    fn path(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }

    fn write(&self, path: &str, text: &str) {
        fs::write(self.path(path), text).unwrap();
    }

    fn stand_in(&self, program: &str, script: &str) {
        executable::write(&self.path("bin").join(program), &format!("#!/bin/sh\n{script}\n"));
    }

    /// As root, and like a machine of its own: it sees no other process, and what it leaves behind ends with it.
    fn command(&self, words: &str) -> duct::Expression {
        let program = self.path("program");
        let begin = ["-r", "--pid", "--kill-child", "sh", "-c", "sh \"$@\"; exit", "sh", program.to_str().unwrap()];
        duct::cmd("unshare", begin.into_iter().chain(words.split(' '))).stderr_to_stdout().unchecked()
    }

    fn run_with(&self, words: &str, input: &str) -> Result<String, String> {
        let output = self.command(words).stdin_bytes(input).stdout_capture().run().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        if output.status.success() { Ok(text) } else { Err(text) }
    }

    fn run(&self, words: &str) -> Result<String, String> {
        self.run_with(words, "x")
    }

    /// Saves a snapshot; without an install, as the first release with backups did.
    fn save(&self, pair: &str, install: &str, kind: &str, run: u32) {
        let install = if install.is_empty() { String::new() } else { format!(",install={install}") };
        let tags = format!("hapair-{kind},vm=web,run={run}-7{install}");
        let words = format!("restic backup -q --stdin --stdin-filename web.{kind} --host {pair} --tag {tags}");
        self.run_with(&words, &disk(run)).unwrap();
    }

    fn back_up(&self, install: &str, run: u32) {
        self.save("office", install, "volume", run);
        self.save("office", install, "backup", run);
    }

    /// The short ids of the snapshots of each of these runs, oldest first.
    fn ids<const N: usize>(&self, runs: [u32; N]) -> [Vec<String>; N] {
        let all: Vec<Value> = serde_json::from_str(&self.run("restic --no-lock snapshots --json").unwrap()).unwrap();
        runs.map(|run| {
            let of_run =
                all.iter().filter(|it| it["tags"].as_array().unwrap().contains(&json!(format!("run={run}-7"))));
            of_run.map(|it| it["short_id"].as_str().unwrap().to_owned()).collect()
        })
    }

    fn left<const N: usize>(&self, runs: [u32; N]) -> [usize; N] {
        self.ids(runs).map(|ids| ids.len())
    }

    /// The words of a job that reads the disk of a run into the file `disk`.
    fn job(&self, kind: &str, run: u32) -> String {
        self.write("var/lib/hapair/job-web", &format!("1 {kind}\n"));
        let limits = if kind == "verify" { " 1 false" } else { "" };
        let [ids] = self.ids([run]);
        format!("job {kind} web{limits} {} web.volume {} {}", ids[0], disk(run).len(), self.path("disk").display())
    }

    /// Starts such a job, which stops after its first byte until there is a file `go`.
    fn reading(&self, kind: &str, run: u32) -> duct::Handle {
        let script = "dd bs=1 count=1 of=first status=none; : >begun; until [ -e go ] || [ ! -e begun ]; do sleep 0.1; done\n\
                      cat first - | /usr/bin/perl \"$@\"";
        self.stand_in("perl", &format!("cd {}; {script}", self.0.path().display()));
        // The copy is never booted.
        self.stand_in("virsh", "exit 1");
        let job = self.command(&self.job(kind, run)).stdin_null().stdout_null().start().unwrap();
        wait_until("the job does not read", || self.path("begun").exists());
        job
    }

    fn has_disk(&self, run: u32) -> bool {
        fs::read_to_string(self.path("disk")).is_ok_and(|text| text == disk(run))
    }
}

/// More than a pipe holds.
fn disk(run: u32) -> String {
    format!("{run} ").repeat(200_000)
}

#[test]
fn pruning_keeps_only_whole_backups_and_leaves_other_pairs_alone() {
    let node = Node::with_repository();
    node.back_up(OWN, 1);
    node.back_up(OWN, 2);
    // The third was cut off: it must not push the second out.
    node.save("office", OWN, "volume", 3);
    node.save("shop", OTHER, "volume", 4);
    // Another pair of the same name, which is in the middle of a backup.
    node.back_up(OTHER, 5);
    node.back_up(OTHER, 6);
    node.save("office", OTHER, "volume", 7);
    node.run("prune").unwrap();
    assert_eq!(node.left([1, 2, 3, 4, 5, 6, 7]), [0, 2, 0, 1, 2, 2, 1]);

    node.write(
        "etc/hapair/backup/settings",
        &format!("RESTIC_REPOSITORY={}/my backups\nRESTIC_PASSWORD=x\n", node.0.path().display()),
    );
    node.run("prune").unwrap_err();
    let note = fs::read_to_string(node.path("var/lib/hapair/backup-prune-failed")).unwrap();
    assert!(note.starts_with("the repository has another password; "), "{note}");
}

#[test]
fn backups_of_an_unknown_or_earlier_install_expire_only_once_they_are_adopted() {
    let node = Node::with_repository();
    node.back_up("", 1);
    node.back_up("", 2);
    node.save("office", "", "volume", 3);
    node.back_up(OTHER, 4);
    node.run("prune").unwrap();
    assert_eq!(node.left([1, 2, 3, 4]), [2, 2, 1, 2]);

    let before = node.ids([1, 2, 3, 4]);
    for words in ["adopt", "adopt b", "adopt unknown 00000000"] {
        assert!(node.run(words).is_err_and(|why| why.contains("hapair backup list")), "{words}");
    }
    assert_eq!(node.ids([1, 2, 3, 4]), before);
    node.run(&format!("adopt {} {}", before[0][1], &OTHER[..8])).unwrap();
    // The manifest names its volume by this id.
    assert_eq!(node.ids([4])[0][0], before[3][0]);
    node.run("prune").unwrap();
    assert_eq!(node.left([1, 2, 3, 4]), [0, 2, 1, 2]);

    node.run("adopt unknown").unwrap();
    node.back_up(OWN, 5);
    node.run("prune").unwrap();
    assert_eq!(node.left([2, 3, 4, 5]), [0, 0, 0, 2]);
}

#[test]
fn a_backup_that_an_unfinished_restore_names_on_either_node_stays() {
    let node = Node::with_repository();
    let peer = node.peer();
    for run in 1..=4 {
        node.back_up(OWN, run);
    }
    let [first, second] = node.ids([1, 2]);
    node.write("var/lib/hapair/restore-web", &format!("{} web 1 begun\n", first[1]));
    peer.write("var/lib/hapair/restore-copy", &format!("{} web 2 begun\n", second[1]));
    node.run("prune").unwrap();
    assert_eq!(node.left([1, 2, 3, 4]), [2, 2, 0, 2]);
    assert!(node.run("adopt unknown").is_err_and(|why| why.contains("a restore has not finished")));

    fs::remove_file(peer.path("var/lib/hapair/restore-copy")).unwrap();
    node.run("prune").unwrap();
    assert_eq!(node.left([1, 2]), [2, 0]);

    // A backup that has expired while the user was asked gets no note, which would keep the VM from starting.
    let script = format!("{}\napply \"$@\"", include_str!("../../steps/operations/restore_note.sh"))
        .replace("/usr/local/sbin/hapair-backup", &format!("sh {}", node.path("program").display()))
        .replace("/var/lib/hapair", node.0.path().to_str().unwrap())
        .replace("&& sync", "");
    for (id, is_noted) in [(&second[1], false), (&first[1], true)] {
        let note = duct::cmd!("unshare", "-r", "sh", "-c", &script, "sh", "db", format!("{id} web 3 begun"));
        let succeeded = note.stderr_null().unchecked().run().unwrap().status.success();
        assert_eq!((succeeded, node.path("restore-db").exists()), (is_noted, is_noted));
    }
}

#[test]
fn a_leftover_on_the_shared_mount_stays_while_the_peer_has_a_job_for_that_vm() {
    let node = Node::new();
    let (peer, root) = (node.peer(), node.0.path().display());
    let program = fs::read_to_string(node.path("program")).unwrap().replace("mount=''", &format!("mount={root}"));
    node.write("program", &program.replace("/proc/mounts", &format!("{root}/proc/mounts")));
    node.write("proc/mounts", &format!("/dev/drbd0 {root} ocfs2 rw 0 0\n"));
    peer.write("var/lib/hapair/job-web", "1 backup\n");
    fs::create_dir_all(peer.path("run/systemd/units")).unwrap();
    let unit = peer.path("run/systemd/units/invocation:hapair-backup-job-web.service");
    let stays = |name: &str| {
        node.write(name, "");
        node.write("var/lib/hapair/scratch-web", &format!("{root}/{name}\n"));
        node.run("clean web").unwrap();
        assert_eq!(node.path(name).exists(), node.path("var/lib/hapair/scratch-web").exists(), "{name}");
        node.path(name).exists()
    };
    let names = [".backup.web.1", "web.img.restored", ".verify.web.0"];

    std::os::unix::fs::symlink("running", &unit).unwrap();
    assert_eq!(names.map(stays), [true; 3]);
    fs::remove_file(unit).unwrap();
    assert_eq!(names.map(stays), [false; 3]);
    node.stand_in("ssh", "exit 255");
    assert!(!stays(names[0]), "a peer that is down has no job");
}

#[test]
fn no_prune_runs_while_a_restore_or_a_verify_reads() {
    let first = Node::with_repository();
    first.back_up(OWN, 1);
    first.back_up(OWN, 2);
    for kind in ["restore", "verify"] {
        let node = first.neighbour(OWN);
        let peer = node.peer();
        let job = node.reading(kind, 1);
        for own in [&node, &peer] {
            assert!(own.run("prune").is_err_and(|why| why.contains("try again later")), "{kind}");
        }
        // Neither of these can ask the node.
        for other in [&first, &first.neighbour(OTHER)] {
            assert!(other.run("prune").is_err_and(|why| why.contains("already locked")), "{kind}");
        }
        node.write("go", "");
        job.wait().unwrap();
        assert!(node.has_disk(1), "{kind}");
    }
    first.run("prune").unwrap();
    assert_eq!(first.left([1, 2]), [0, 2]);
}

#[test]
fn a_restore_waits_while_another_pair_has_the_repository_to_itself() {
    let node = Node::with_repository();
    node.back_up(OWN, 1);
    let (job, other) = (node.job("restore", 1), node.neighbour(OTHER));
    // This locks the repository as a prune does, and then waits for the new password.
    duct::cmd!("mkfifo", other.path("password")).run().unwrap();
    let words = format!("restic key passwd --new-password-file {}", other.path("password").display());
    let holder = other.command(&words).stdin_null().stdout_null().start().unwrap();
    let mut password = fs::OpenOptions::new().write(true).open(other.path("password")).unwrap();
    let restore = node.command(&job).stdin_null();
    let restore = restore.stdout_path(node.path("said")).start().unwrap();
    wait_until("it does not wait", || fs::read_to_string(node.path("said")).unwrap().contains("waiting: "));
    password.write_all(b"$(it's) \"text\"\\").unwrap();
    drop(password);
    holder.wait().unwrap();
    assert!(restore.wait().unwrap().status.success() && node.has_disk(1));
}

#[test]
fn a_repository_that_takes_no_lock_is_restored_from() {
    let node = Node::with_repository();
    node.back_up("", 1);
    let job = node.job("restore", 1);
    let program = fs::read_to_string(node.path("program")).unwrap();
    node.write("writable", &program);
    let read_only =
        format!("cd {}; mount --bind -o ro 'my backups' 'my backups' && sh writable \"$@\"", node.0.path().display());
    node.write("read-only", &read_only);
    node.write("program", &format!("exec unshare -m sh {} \"$@\"", node.path("read-only").display()));
    node.run(&job).unwrap();
    assert!(node.has_disk(1));
}

#[test]
fn the_live_lock_of_another_pair_with_the_same_host_names_stays() {
    let node = Node::with_repository();
    let other = node.neighbour(OTHER);
    // Not in a namespace of processes, where it would get a number that the pruning node has too.
    let mut backup = Command::new("unshare");
    backup.args(["-r", "sh"]).arg(other.path("program")).args(["restic", "backup", "-q", "--stdin"]);
    let mut backup = backup.stdin(Stdio::piped()).spawn().unwrap();
    // It reads once it has its lock.
    backup.stdin.as_mut().unwrap().write_all(disk(1).as_bytes()).unwrap();
    assert!(node.run("prune").is_err_and(|why| why.contains("already locked")));

    // The node whose process has died removes its lock at once.
    let restic = fs::read_to_string(format!("/proc/{0}/task/{0}/children", backup.id())).unwrap();
    duct::cmd!("sh", "-c", "kill -9 \"$0\"", restic.trim()).run().unwrap();
    backup.wait().unwrap();
    other.run("prune").unwrap();
}

#[test]
fn only_a_copy_that_is_known_to_be_good_is_read() {
    let node = Node::new();
    node.write(
        "etc/hapair/backup/vms/web",
        "volume 0 /dev/hapair/vm-web 1\nvolume 1 /dev/hapair/vm-web+volume_1 1001\n",
    );
    let good = "Connected ro:Secondary/Primary ds:UpToDate/UpToDate";
    for (first, second, reads) in [
        (good, good, true),
        (good, "SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate", false),
        ("Connected ro:Primary/Secondary ds:UpToDate/UpToDate", "", false),
        (
            "Connected ro:Primary/Secondary ds:UpToDate/UpToDate",
            "SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent",
            true,
        ),
        ("WFConnection ro:Primary/Unknown ds:UpToDate/Outdated", "", true),
        ("WFConnection ro:Secondary/Unknown ds:UpToDate/DUnknown", "", false),
        ("Connected ro:Secondary/Primary ds:UpToDate/Diskless", "", true),
        ("Connected ro:Primary/Secondary ds:Diskless/UpToDate", "", false),
        // The first node does it.
        ("Connected ro:Secondary/Secondary ds:UpToDate/UpToDate", "", false),
        ("Unconfigured", "", false),
    ] {
        let second = if second.is_empty() { first } else { second };
        node.write("proc/drbd", &format!(" 1: cs:{first} C\n 2: cs:{good} C\n1001: cs:{second} C\n"));
        assert_eq!(node.run("is_reader web").is_ok(), reads, "{first}, {second}");
    }
}
