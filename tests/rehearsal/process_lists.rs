//! Checks that no secret ever shows up in a node's process list: scans it again and again while a rehearsal installs.
//!
//! Every user of a machine can read the arguments of all its processes. The scans themselves get the secrets on standard input.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Result, bail};

use hapair::answers::Bmc;
use hapair::command::print;
use hapair::node::{At, Cmd, Node};
use hapair::plan::secrets::Secrets;
use hapair::run::setup::Setup;

/// How long a node scans before it reports what it found, in seconds.
const ROUND: u64 = 8;

/// Pause when a node doesn't answer because it is booting.
const PAUSE: Duration = Duration::from_secs(1);

/// The only program that gets a secret as an argument: DRBD's own drbdadm passes the shared secret to drbdsetup, and
/// there is no other way to do so (drbdsetup(8), `--shared-secret`). For the DRBD 8.4 module, drbdsetup re-executes
/// itself as `drbdsetup-84`.
const DRBDSETUP: [&str; 2] = ["drbdsetup", "drbdsetup-84"];

/// fence_ipmilan calls this program with the BMC's password among its arguments. hapair can't prevent that, so `hapair
/// check` warns about it. If any other program, such as external/ipmi, calls ipmitool, no password may show up.
const IPMITOOL: &str = "ipmitool";

/// What the scans of a node have found.
#[derive(Debug, Default)]
struct Sightings {
    looks: u64,
    /// The processes that had a secret among their arguments.
    programs: BTreeSet<Program>,
}

/// A process that had a secret among its arguments.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Program {
    name: String,
    /// The name of the parent process, as the kernel stores it; empty if the parent had already exited.
    parent: String,
}

impl Program {
    /// Whether the process is ipmitool, called by `agent`. The kernel stores only 15 characters of a name (proc(5),
    /// `comm`).
    fn is_agents(&self, agent: Option<&str>) -> bool {
        self.name == IPMITOOL && agent.is_some_and(|agent| agent.starts_with(&self.parent))
    }
}

impl Sightings {
    fn take(&mut self, text: &str) {
        for line in text.lines() {
            match line.split_once(' ') {
                Some(("looks", count)) => self.looks += count.parse::<u64>().unwrap_or_default(),
                Some(("seen", words)) => {
                    let (program, parent) = words.split_once(' ').unwrap_or((words, ""));
                    let name = program.rsplit('/').next().unwrap_or_default().to_owned();
                    self.programs.insert(Program { name, parent: parent.to_owned() });
                }
                _ => {}
            }
        }
    }
}

/// Scans both nodes in the background until it is ended.
pub(super) struct ProcessLists {
    names: [String; 2],
    /// The fence agent that exposes its password, if the answers use one.
    agent: Option<String>,
    seen: [Arc<Mutex<Sightings>>; 2],
    ended: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl ProcessLists {
    /// Starts scanning.
    pub(super) fn watch(setup: &Setup, bmcs: &[Bmc; 2]) -> Result<Self> {
        // Use a separate connection, because the installer's connection is cut on purpose.
        let pair = setup.connect(false)?;
        let ended = Arc::new(AtomicBool::new(false));
        let seen = [Arc::default(), Arc::default()];
        let mut threads = Vec::new();
        for at in At::BOTH {
            let (node, seen): (Node, Arc<Mutex<Sightings>>) = (pair.at(at).clone(), Arc::clone(&seen[at]));
            let (ended, state) = (Arc::clone(&ended), setup.state.clone());
            let passwords = bmcs.each_ref().map(|bmc| bmc.password.reveal().to_owned());
            let scan = move || {
                while !ended.load(Ordering::Relaxed) {
                    // The cluster's keys are only generated during the install.
                    let made = Secrets::existing(&state).ok().flatten();
                    match node.exec(&scan(&wanted(&passwords, made.as_ref()))) {
                        Ok(output) => seen.lock().unwrap_or_else(PoisonError::into_inner).take(&output.text()),
                        Err(_) => {
                            node.transport.reset();
                            thread::sleep(PAUSE);
                        }
                    }
                }
            };
            let thread = thread::Builder::new().name("process-lists".to_owned()).spawn(scan);
            threads.push(thread.context("starting a thread")?);
        }
        let names = At::BOTH.map(|at| pair.at(at).name.clone());
        let agent = setup.answers.fencing.method.agent_that_shows_its_password().map(str::to_owned);
        Ok(Self { names, agent, seen, ended, threads })
    }

    /// Stops scanning, and prints what was found.
    ///
    /// # Errors
    /// When a secret was found, or a node was never scanned.
    pub(super) fn prove(mut self) -> Result<()> {
        self.end();
        let mut looks = Vec::new();
        for (name, seen) in self.names.iter().zip(&self.seen) {
            let seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
            let agent = self.agent.as_deref();
            let programs: Vec<String> = seen
                .programs
                .iter()
                .filter(|program| !DRBDSETUP.contains(&program.name.as_str()) && !program.is_agents(agent))
                .map(|program| format!("{} (started by {})", program.name, program.parent))
                .collect();
            if !programs.is_empty() {
                bail!("{name}: a secret was seen among the arguments of {}", programs.join(", "));
            }
            if seen.looks == 0 {
                bail!("{name}: its process list was never scanned");
            }
            let own = if seen.programs.iter().any(|program| DRBDSETUP.contains(&program.name.as_str())) {
                ", but for drbdsetup, which gets DRBD's from drbdadm"
            } else {
                ""
            };
            let shown = match agent {
                Some(agent) if seen.programs.iter().any(|program| program.is_agents(Some(agent))) => {
                    format!(
                        ", but for {IPMITOOL}, which gets the BMC's password from {agent} (`hapair check` warns of it)"
                    )
                }
                _ => String::new(),
            };
            looks.push(format!("{} looks on {name}{own}{shown}", seen.looks));
        }
        print(&format!("proof: no secret was seen in a list of processes: {}\n", looks.join("; ")))
    }

    fn end(&mut self) {
        self.ended.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            // The thread can't panic, and there would be nobody to report a panic to.
            let _ = thread.join();
        }
    }
}

impl Drop for ProcessLists {
    fn drop(&mut self) {
        self.end();
    }
}

/// The texts that must not show up. Long keys are truncated to their beginning.
fn wanted(passwords: &[String; 2], made: Option<&Secrets>) -> Vec<String> {
    let made =
        made.iter().flat_map(|made| [&made.drbd_shared_secret, &made.corosync_authkey_base64, &made.heartbeat_key]);
    let all = passwords.iter().chain(made).map(|secret| secret.chars().take(40).collect::<String>());
    // An empty line would match everything.
    all.filter(|secret| !secret.trim().is_empty()).collect()
}

/// The command that scans a node's process list several times a second.
fn scan(secrets: &[String]) -> Cmd {
    Cmd::read(["perl", "-e", include_str!("process_lists.pl"), &ROUND.to_string()])
        .stdin(secrets.join("\n"))
        .secret(true)
        .timeout(Duration::from_secs(60))
}

#[cfg(test)]
// The test has to start a process with a secret among its arguments.
#[allow(clippy::disallowed_methods, clippy::disallowed_types)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;
    use hapair::node::local::Local;

    #[test]
    fn a_secret_among_the_arguments_of_a_process_is_found_and_the_scan_shows_none() {
        let node = Node { name: "node1".to_owned(), transport: Arc::new(Local::new()) };
        let secret = format!("canary-{}", hapair::random::hex::<16>().unwrap());
        let mut cmd = scan(std::slice::from_ref(&secret));
        if let Some(seconds) = cmd.argv.last_mut() {
            "2".clone_into(seconds);
        }
        let mut seen = Sightings::default();
        seen.take(&node.exec(&cmd).unwrap().text());
        assert!(seen.looks > 0 && seen.programs.is_empty(), "{seen:?}");
        let mut careless =
            Command::new("sh").args(["-c", "read -r line; :", "sh", &secret]).stdin(Stdio::piped()).spawn().unwrap();
        seen.take(&node.exec(&cmd).unwrap().text());
        careless.kill().unwrap();
        careless.wait().unwrap();
        let names: Vec<&str> = seen.programs.iter().map(|program| program.name.as_str()).collect();
        assert_eq!(names, ["sh"]);
        // The parent is the thread of this test, whose name the kernel truncates.
        assert!(seen.programs.iter().all(|program| !program.parent.is_empty()), "{seen:?}");
    }

    #[test]
    fn ipmitool_may_show_a_password_only_where_the_agent_calls_it() {
        let mut seen = Sightings::default();
        seen.take("seen /usr/bin/ipmitool fence_ipmilan\nseen ipmitool \nlooks 3\n");
        assert!(seen.programs.iter().all(|program| program.is_agents(Some("fence_ipmilan"))), "{seen:?}");
        assert!(!seen.programs.iter().any(|program| program.is_agents(None)));
        let mut other = Sightings::default();
        other.take("seen /usr/bin/ipmitool ipmi\nseen drbdsetup fence_ipmilan\n");
        assert!(!other.programs.iter().any(|program| program.is_agents(Some("fence_ipmilan"))), "{other:?}");
    }
}
