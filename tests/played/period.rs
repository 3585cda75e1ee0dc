//! A complete install on two simulated machines of the tutorial's original platform. The commands that run there should
//! match the tutorial.
#![allow(clippy::unwrap_used)]

mod stage;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use hapair::answers::load::Secrets as Values;
use hapair::exit;
use hapair::node::{At, Cmd, Node, Pair};
use hapair::pair::facts;
use hapair::plan::Plan;
use hapair::plan::secrets::Secrets;
use hapair::run::cancel::Cancel;
use hapair::run::engine::{Ended, Engine};
use hapair::run::event::{Event, Sink};
use hapair::run::failure::Failure;
use hapair::run::journal::Journal;
use hapair::run::setup::{GlobalOptions, Setup};
use similar::{ChangeTag, TextDiff};
use stage::{Stage, Wire};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn plan() -> Plan {
    let answers = root().join("tests/examples/ubuntu-7.10.yaml");
    let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    setup.plan(&platform, &found, &Secrets::placeholders()).unwrap()
}

/// Writes events to the journal, and adds a heading for each step to the machines' command logs.
struct TranscriptSink {
    journal: Journal,
    stage: Arc<Stage>,
}

impl Sink for TranscriptSink {
    fn event(&mut self, event: &Event) -> anyhow::Result<()> {
        if let Event::StepStarted { step, title, .. } = event {
            self.stage.head(&format!("\n=== {step}: {title}"));
        }
        self.journal.event(event)
    }
}

struct Rig {
    stage: Arc<Stage>,
    cut: Arc<Mutex<Option<(usize, bool)>>>,
    pair: Pair,
    state: tempfile::TempDir,
}

impl Rig {
    fn new() -> Self {
        let stage = Stage::new();
        let cut = Arc::default();
        let node =
            |name: &'static str| Node { name: name.to_owned(), transport: Arc::new(Wire::new(&stage, name, &cut)) };
        let pair = Pair(["node1", "node2"].map(node));
        Self { stage, cut, pair, state: tempfile::tempdir().unwrap() }
    }

    fn run(&self, plan: &Plan) -> Result<Ended, Box<Failure>> {
        let (journal, _) = Journal::open(self.state.path(), "test").unwrap();
        let sink: Mutex<TranscriptSink> = Mutex::new(TranscriptSink { journal, stage: Arc::clone(&self.stage) });
        let cancel = Cancel::default();
        Engine::new(&self.pair, &sink, &cancel, "hapair install --answers a.yaml".to_owned()).run(plan, None)
    }

    /// How often a command that contains `words` was run, on both machines together.
    fn count(&self, words: &str) -> usize {
        ["node1", "node2"].iter().map(|name| self.stage.log(name).matches(words).count()).sum()
    }

    /// The merged command log of both machines. A line that both machines ran appears once.
    fn transcript(&self) -> String {
        let (first, second) = (self.stage.log("node1"), self.stage.log("node2"));
        let mut text = String::new();
        for change in TextDiff::from_lines(&first, &second).iter_all_changes() {
            let line = change.value();
            let whom = match change.tag() {
                ChangeTag::Equal if line.trim().is_empty() || line.starts_with("===") => "",
                ChangeTag::Equal => "both#  ",
                ChangeTag::Delete => "node1# ",
                ChangeTag::Insert => "node2# ",
            };
            text.push_str(whom);
            text.push_str(line);
        }
        text
    }
}

fn golden(path: &str, now: &str) {
    let path: PathBuf = root().join(path);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, now).unwrap();
    }
    let then = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(now == then, "{} is another one now:\n{}", path.display(), TextDiff::from_lines(&then, now).unified_diff());
}

#[test]
fn two_fresh_machines_of_2007_become_a_pair() {
    let rig = Rig::new();
    let plan = plan();
    match rig.run(&plan) {
        Ok(Ended::Done { changed }) => assert!(changed > 30, "{changed}"),
        Ok(other) => panic!("{other:?}"),
        Err(failure) => panic!("{failure}\n{}", rig.transcript()),
    }
    golden("tests/period/transcript.txt", &rig.transcript());

    // The facts of a machine without lsblk, systemd and os-release.
    for node in &rig.pair.0 {
        let facts = facts::evaluate(&node.read_all(&facts::reads()).unwrap()).unwrap();
        assert_eq!((facts.release.as_str(), facts.kernel.release.as_str()), ("Ubuntu 7.10", "2.6.22-14-xen"));
        assert_eq!((facts.hostname.as_str(), facts.kernel.drbd.as_deref()), (node.name.as_str(), Some("8.0.3")));
    }

    let before = rig.transcript();
    let again = rig.run(&plan).unwrap();
    assert_eq!(again, Ended::Done { changed: 0 });
    let only_headings = rig.transcript();
    let after: Vec<&str> = only_headings[before.len()..].lines().filter(|line| line.contains('#')).collect();
    assert_eq!(after, Vec::<&str>::new(), "a second run changed something");
}

/// A replacement for `ssh` in the printed script, which forwards each call to the simulated machines.
const SSH: &str = r#"#!/bin/sh
while [ "$1" = -o ]; do shift 2; done
call=$(mktemp -d "$CALLS/call.XXXXXX")
printf %s "$1" >"$call/who"
printf %s "$2" >"$call/line"
cat >"$call/in"
mkfifo "$call/code"
echo "$call" >"$CALLS/calls"
read -r code <"$call/code"
cat "$call/out"
cat "$call/err" >&2
exit "$code"
"#;

/// Runs a printed script as a user would, with `typed` as its input.
#[allow(clippy::disallowed_methods)]
fn by_hand(rig: &Rig, script: &str, typed: &str) -> std::process::Output {
    use std::io::{BufRead as _, BufReader, Write as _};
    use std::os::unix::fs::PermissionsExt as _;
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    std::fs::write(path("ssh"), SSH).unwrap();
    std::fs::set_permissions(path("ssh"), std::fs::Permissions::from_mode(0o755)).unwrap();
    std::fs::write(path("script"), script).unwrap();
    assert_cmd::Command::new("mkfifo").arg(path("calls")).assert().success();
    let mut reader = std::process::Command::new("dash")
        .arg(path("script"))
        .env("PATH", format!("{}:/usr/sbin:/usr/bin:/sbin:/bin", folder.path().display()))
        .env("CALLS", folder.path())
        .stdin(std::process::Stdio::piped())
        .stdout(std::process::Stdio::piped())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    reader.stdin.take().unwrap().write_all(typed.as_bytes()).unwrap();
    // Open the FIFO for reading and writing, so that it does not reach EOF between two calls.
    let calls = std::fs::OpenOptions::new().read(true).write(true).open(path("calls")).unwrap();
    let mut end = calls.try_clone().unwrap();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for call in BufReader::new(calls).lines().map(Result::unwrap).take_while(|call| !call.is_empty()) {
                let read = |name: &str| std::fs::read(Path::new(&call).join(name)).unwrap();
                let at = if read("who").ends_with(b"192.0.2.1") { At::First } else { At::Second };
                let line = String::from_utf8(read("line")).unwrap();
                let cmd = Cmd::write(["sh", "-c", &line]).stdin(read("in"));
                let output = rig.pair.at(at).transport.exec(&cmd).unwrap();
                std::fs::write(Path::new(&call).join("out"), &output.stdout).unwrap();
                std::fs::write(Path::new(&call).join("err"), &output.stderr).unwrap();
                std::fs::write(Path::new(&call).join("code"), format!("{}\n", output.code)).unwrap();
            }
        });
        let output = reader.wait_with_output().unwrap();
        end.write_all(b"\n").unwrap();
        output
    })
}

/// A machine's command log without hapair's headings and without whole-file writes, which an install and the printed
/// script send differently.
fn done(rig: &Rig, name: &str) -> Vec<String> {
    let own = |line: &&str| !line.is_empty() && !line.starts_with("===") && !line.starts_with("(writes ");
    rig.stage.log(name).lines().filter(own).map(str::to_owned).collect()
}

#[test]
fn the_printed_script_builds_the_pair_that_an_install_builds() {
    let installed = Rig::new();
    installed.run(&plan()).unwrap();
    let typed = Rig::new();
    let script = std::fs::read_to_string(root().join("tests/period/tutorial.sh")).unwrap();
    let output = by_hand(&typed, &script, "yes\n");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}\n{}", typed.transcript());
    // The script contains every write command of the install in the same order, plus the commands that the install
    // could skip.
    for name in ["node1", "node2"] {
        let all = done(&typed, name);
        let mut rest = all.iter();
        for order in done(&installed, name) {
            assert!(rest.any(|typed| *typed == order), "not in the script, or not at its place: {order}\n{all:#?}");
        }
    }

    // The script generates its own keys. The next install adopts them and has nothing to do.
    let answers = root().join("tests/examples/ubuntu-7.10.yaml");
    let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    let (secrets, taken) = Secrets::of_pair(typed.state.path(), &typed.pair, &platform).unwrap();
    assert_eq!(taken.len(), 2, "{taken:?}");
    let plan = setup.plan(&platform, &found, &secrets).unwrap();
    assert_eq!(typed.run(&plan).unwrap(), Ended::Done { changed: 0 }, "{}", typed.transcript());
}

#[test]
fn the_offline_script_is_the_tutorial_corrected() {
    let output = assert_cmd::Command::cargo_bin("hapair")
        .unwrap()
        .args(["plan", "--offline", "--format", "sh", "--answers"])
        .arg(root().join("tests/examples/ubuntu-7.10.yaml"))
        .output()
        .unwrap();
    let script = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    golden("tests/period/tutorial.sh", &script);
    for shell in ["dash", "bash"] {
        assert_cmd::Command::new(shell).args(["-n", "tests/period/tutorial.sh"]).current_dir(root()).assert().success();
    }
    // Every command of the original tutorial is present, in its corrected form.
    for line in [
        "ubuntu-xen-server",
        "m-a --text-mode --non-inter -l",
        "drbdadm -- --force create-md",
        "drbdadm -- --overwrite-data-of-peer primary",
        "mkfs.ocfs2 ",
        "/dev/drbd0 /drbd0 ocfs2 noatime,_netdev",
        "write both /etc/ha.d/authkeys 0600 root:root",
        "load.sh load crm_config /root/cluster/bootstrap.xml",
        "mountdrbd.sh start 72 2 3 4 5 . stop 06 0 1 6 .",
    ] {
        assert!(script.contains(line), "{line} is not in the script");
    }
    let longest = script.lines().map(str::len).max().unwrap_or(0);
    assert!(longest < 400, "a line of {longest} characters is not for reading");
}

#[test]
fn cut_again_and_again_it_still_comes_to_the_same_end() {
    let rig = Rig::new();
    let plan = plan();
    let mut runs = 0;
    loop {
        // Alternate between cutting before and after the write takes effect, and vary the number of writes between
        // cuts.
        *rig.cut.lock().unwrap() = Some((3 + runs % 7, runs % 2 == 1));
        runs += 1;
        assert!(runs < 120, "it does not come to an end\n{}", rig.transcript());
        match rig.run(&plan) {
            Ok(Ended::Done { .. }) => break,
            Ok(other) => panic!("{other:?}"),
            Err(failure) => {
                assert_eq!(failure.exit, exit::UNREACHABLE, "{failure}\n{}", rig.transcript());
                assert_eq!(failure.resume.as_deref(), Some("hapair install --answers a.yaml"));
            }
        }
    }
    assert!(runs > 6, "it was cut only {runs} times");
    // Each irreversible command ran only once.
    assert_eq!(rig.count("create-md r0"), 2, "{}", rig.transcript());
    assert_eq!(rig.count("--overwrite-data-of-peer"), 1, "{}", rig.transcript());
    assert_eq!(rig.count("mkfs.ocfs2"), 1, "{}", rig.transcript());
    assert_eq!(rig.count("shutdown -r now"), 2, "{}", rig.transcript());
    *rig.cut.lock().unwrap() = None;
    assert_eq!(rig.run(&plan).unwrap(), Ended::Done { changed: 0 });
    for name in ["node1", "node2"] {
        assert!(rig.stage.file(name, "Proc/drbd").contains("st:Primary/Primary ds:UpToDate/UpToDate"));
    }
}
