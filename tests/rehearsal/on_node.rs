//! Runs hapair on the first machine itself: it reboots the machine that it runs on, and resumes by itself after the boot.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

use hapair::answers::{Connection, written};
use hapair::command::print;
use hapair::lab::proof::{self, ProofContext};
use hapair::lab::wait::Wait;
use hapair::lab::{command, write_private};
use hapair::node::{At, Cmd};
use hapair::run::continuation;
use hapair::run::event::Event;
use hapair::run::journal::{Journal, Line};
use hapair::run::setup::GlobalOptions;

/// The folder for hapair's files on the first machine.
const FOLDER: &str = "/root/pair";
/// hapair's state folder below [`FOLDER`].
const STATE: &str = "state";
/// The path of hapair on the first machine.
const PROGRAM: &str = "/usr/local/sbin/hapair";
/// How long the whole install may take on emulated machines.
const LIMIT: Duration = Duration::from_secs(7200);
/// How long the machine may be up without a hapair process. After a boot, SSH responds before the unit starts.
const IDLE: Duration = Duration::from_secs(600);
/// How long a resumed run is left alone before systemd reloads all units: longer than a start may take.
const REREAD: Duration = Duration::from_secs(100);
/// Pause between two queries: each one starts a process on a slow machine.
const EVERY: Duration = Duration::from_secs(10);

/// Writes standard input to a file on the machine, private until its mode is set. Syncs the file, because the machine
/// will soon lose power.
const WRITE_FILE: &str = r#"set -eu
mkdir -p "${1%/*}"
umask 077
cat >"$1"
chmod "$2" "$1"
sync"#;

/// Runs the command as a systemd unit, because no SSH connection survives the machine's reboot. Its output goes to `log`.
const START: &str = r#"systemd-run --quiet --unit=hapair-rehearsed --setenv=HOME=/root --working-directory="$1" \
    sh -c "exec $2 >>log 2>&1""#;

/// Runs the whole install on the first machine, like a user who has nothing but the two nodes.
///
/// # Errors
/// When the install doesn't finish, or never had to resume after a reboot.
pub(super) fn install(stage: &ProofContext<'_>) -> Result<()> {
    let answers = &stage.setup.answers;
    // This folder is removed together with the rehearsal.
    let scratch = stage.setup.state.join("on-node");
    std::fs::create_dir_all(&scratch).with_context(|| format!("creating {}", scratch.display()))?;
    let line = copy_files(stage, &scratch)?;
    proof::exec(stage.pair, At::First, &Cmd::write_sh(START, [FOLDER, &line]))?;
    let runs = until_done(stage, &scratch)?;
    if runs < 2 {
        bail!("hapair on a node finished in a single run: the machine that it ran on was never rebooted");
    }
    print(&format!(
        "proof: hapair, running on {} itself, resumed after each of {} boots of that machine and finished\n",
        answers.nodes[0].name,
        runs - 1
    ))
}

/// Copies the program, a key and the answers to the first machine. Returns the command line of the install.
fn copy_files(stage: &ProofContext<'_>, scratch: &Path) -> Result<String> {
    let ProofContext { setup, pair, .. } = stage;
    let put = |path: &str, mode: &str, bytes: &[u8]| {
        let cmd = Cmd::write_sh(WRITE_FILE, [path, mode]).stdin(bytes).secret(true).timeout(Duration::from_secs(600));
        proof::exec(pair, At::First, &cmd).map(drop)
    };
    put(PROGRAM, "755", &program(scratch)?)?;
    let version = proof::exec(pair, At::First, &Cmd::read([PROGRAM, "--version"])).context(
        "this build of hapair does not run on the machine: build it on the machine's Debian release, or an older one",
    )?;
    let identity = format!("{FOLDER}/login");
    let key = setup.global_options.identity.as_deref().context("the machines' key")?;
    put(&identity, "600", &std::fs::read(key).with_context(|| format!("reading {}", key.display()))?)?;

    let told = proof::exec(pair, At::Second, &Cmd::read(["ssh-keygen", "-lf", "/etc/ssh/ssh_host_ed25519_key.pub"]))?;
    let fingerprint = told.split_whitespace().nth(1).context("no fingerprint of the second machine's host key")?;
    let mut answers = setup.answers.clone();
    let [first, second] = &mut answers.nodes;
    first.ssh = Connection::Local;
    second.ssh = Connection::Ssh { user: "root".to_owned(), host: second.address.to_string(), port: None };
    second.host_key = Some(fingerprint.to_owned());
    let file = format!("{FOLDER}/answers.yaml");
    put(&file, "600", written::text(&answers)?.as_bytes())?;

    let global_options = GlobalOptions {
        state_dir: Some(Path::new(FOLDER).join(STATE)),
        identity: Some(identity.into()),
        lab: Some(stage.lab.hypervisor()),
        ..GlobalOptions::default()
    };
    let line = global_options.command("install", Path::new(&file)).replacen("hapair", PROGRAM, 1);
    let line = format!("{line} --continue-after-reboot");
    print(&format!("{} runs {}\n  {line}\n", answers.nodes[0].name, version.trim()))?;
    Ok(line)
}

/// Waits until the install has finished; returns how many runs that took.
fn until_done(stage: &ProofContext<'_>, scratch: &Path) -> Result<usize> {
    let ProofContext { setup, pair, cancel, .. } = stage;
    let node = pair.at(At::First);
    let journal = format!("{FOLDER}/{STATE}/{}/journal.jsonl", setup.answers.cluster);
    let mut wait = Wait::new(cancel, format!("the install on {}", node.name), LIMIT, EVERY);
    let mut seen_at_work = Instant::now();
    let mut went_on: Option<Instant> = None;
    let mut reread = false;
    loop {
        let missing = match node.exec(&Cmd::read_sh(READ_JOURNAL, [journal.as_str()])) {
            Ok(output) if output.ok() => {
                write_private(&scratch.join("journal.jsonl"), &output.text())?;
                // Include the journal in the error, because the file is removed with the machines.
                let lines = Journal::read(scratch, &setup.answers.cluster).with_context(|| {
                    format!("the journal ends with:\n{}\n", command::last_lines(&output.text(), 60))
                })?;
                if !output.errors().trim().is_empty() {
                    seen_at_work = Instant::now();
                }
                let last = lines.last().map(|line| &line.event);
                if let Some(Event::RunDone { .. }) = last {
                    return Ok(runs(&lines));
                }
                if seen_at_work.elapsed() > IDLE {
                    let log = proof::exec(pair, At::First, &Cmd::read_sh(READ_LOGS, [FOLDER, continuation::UNIT]))?;
                    let why = match last {
                        Some(Event::Failed(failure)) => failure.to_string(),
                        _ => format!("it is no longer running; {}", progress(&lines)),
                    };
                    bail!("hapair on a node: {why}\n{}", command::last_lines(&log, 30));
                }
                if runs(&lines) > 1 && !reread && went_on.get_or_insert_with(Instant::now).elapsed() > REREAD {
                    // Packages and steps reload systemd too. The running unit has to survive that, although it has
                    // removed its own unit file.
                    let reload = Cmd::write(["systemctl", "daemon-reload"]);
                    reread = node.exec(&reload).is_ok_and(|output| output.ok());
                }
                progress(&lines)
            }
            Ok(output) => format!("no journal yet: {}", output.errors().trim()),
            // The machine is booting.
            Err(lost) => {
                seen_at_work = Instant::now();
                node.transport.reset();
                lost.to_string()
            }
        };
        wait.pause_or_time_out(&missing)?;
    }
}

/// Prints the journal, and on standard error the process id of hapair if it is running. `$1`: the journal.
const READ_JOURNAL: &str = r#"cat "$1" && { pidof hapair >&2 || true; }"#;

/// Prints hapair's output, and the output and state of the unit that resumes it after a boot.
const READ_LOGS: &str =
    r#"cat "$1/log"; journalctl --no-pager --quiet -u "$2"; systemctl --no-pager --lines=0 status "$2" 2>&1 || true"#;

/// This program without debug symbols: with them, a development build is ten times as large.
fn program(scratch: &Path) -> Result<Vec<u8>> {
    let myself = crate::matrix::program();
    let small = scratch.join("hapair");
    command::run("strip hapair's debug symbols", "strip", &["-o".as_ref(), small.as_os_str(), myself.as_os_str()])?;
    std::fs::read(&small).with_context(|| format!("reading {}", small.display()))
}

fn runs(lines: &[Line]) -> usize {
    lines.iter().filter(|line| matches!(line.event, Event::RunStarted { .. })).count()
}

/// How far the install has got.
fn progress(lines: &[Line]) -> String {
    let step = lines.iter().rev().find_map(|line| match &line.event {
        Event::StepStarted { step, .. } => Some(step.as_str()),
        _ => None,
    });
    format!("run {}, step {}", runs(lines), step.unwrap_or("none yet"))
}
