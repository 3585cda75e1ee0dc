//! The running pair, as `tests/lab/run` describes it: logins, hapair's options, and the switches.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use hapair::node::At;
use serde_json::Value;

/// The names that a rehearsal without an answers file uses.
pub(crate) const CLUSTER: &str = "xencluster";
pub(crate) const NODES: [&str; 2] = ["node1", "node2"];

/// A guest of the saved pair.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Vm {
    pub(crate) name: &'static str,
    /// The last byte of the guest's address.
    pub(crate) number: u8,
    pub(crate) more_disks: &'static [&'static str],
}

/// The guests that `tests/lab/run` installs.
pub(crate) const VMS: [Vm; 4] = [
    Vm { name: "vm01", number: 1, more_disks: &[] },
    Vm { name: "vm02", number: 2, more_disks: &["vdb"] },
    Vm { name: "vm03", number: 3, more_disks: &[] },
    Vm { name: "vm04", number: 4, more_disks: &[] },
];

pub(crate) fn vms() -> &'static [Vm] {
    &VMS[..std::env::var("GUESTS").ok().and_then(|guests| guests.parse().ok()).unwrap_or(1)]
}

/// Whether the test runs against the simulated pair instead of machines.
pub(crate) fn is_simulated() -> bool {
    std::env::var_os("SIMULATOR").is_some()
}

/// The timeout of a command, in seconds. No command of a soak takes this long.
const LIMIT: &str = "2400";

pub(crate) struct Lab {
    pub(crate) program: String,
    /// The arguments of `ssh` for each node.
    logins: [Vec<String>; 2],
    pub(crate) options: Vec<String>,
    answers: PathBuf,
    switches: PathBuf,
    sockets: tempfile::TempDir,
}

impl Lab {
    /// Connects using the variables of `tests/lab/run`, which has started this process in the machines' network.
    pub(crate) fn attach() -> Result<Self> {
        let variable =
            |name: &str| std::env::var(name).with_context(|| format!("{name} is not set: use tests/lab/run"));
        let words = |name: &str| variable(name).map(|text| text.split_whitespace().map(str::to_owned).collect());
        Ok(Self {
            program: variable("PROGRAM")?,
            logins: [words("LAB_SSH_1")?, words("LAB_SSH_2")?],
            options: words("LAB_OPTIONS")?,
            answers: variable("LAB_ANSWERS")?.into(),
            switches: variable("LAB_SWITCHES")?.into(),
            sockets: tempfile::tempdir()?,
        })
    }

    pub(crate) fn per_vm(&self) -> Result<bool> {
        Ok(std::fs::read_to_string(&self.answers)?.contains("drbd-per-vm"))
    }

    pub(crate) fn switch(&self, request: &str) -> Result<String> {
        let mut stream = UnixStream::connect(&self.switches).context("the rehearsal has ended")?;
        stream.write_all(format!("{request}\n").as_bytes())?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer)?;
        ensure!(!answer.starts_with("error"), "{request}: {answer}");
        Ok(answer.trim().to_owned())
    }

    pub(crate) fn machine(&self, verb: &str, at: At) -> Result<String> {
        if matches!(verb, "power-off" | "unplug") {
            // Close the SSH master, if there is one; otherwise the next command would wait for the dead connection.
            let _ = self.ssh_with(at, &["-O", "exit"], "");
        }
        self.switch(&format!("{verb} {}", at.index() + 1))
    }

    pub(crate) fn ssh(&self, at: At, script: &str) -> Result<String> {
        self.ssh_with(at, &[], script)
            .with_context(|| format!("on {}: {}", NODES[at], script.lines().next().unwrap_or("")))
    }

    fn ssh_with(&self, at: At, more: &[&str], script: &str) -> Result<String> {
        let socket = format!("-oControlPath={}/%h", self.sockets.path().display());
        let mut words = vec!["ssh", "-F/dev/null", "-oBatchMode=yes", "-oConnectTimeout=15", "-oServerAliveInterval=5"];
        words.extend(["-oControlMaster=auto", "-oControlPersist=120", &socket]);
        words.extend(more);
        words.extend(self.logins[at].iter().map(String::as_str).chain([script]));
        checked(&run(&words)?)
    }

    /// Runs a command, and calls `strike` when one of the command's events contains `text`. Kills the command if it
    /// then takes longer than `patience`. Returns whether the command succeeded.
    pub(crate) fn interrupt_hapair(
        &self,
        command: &str,
        text: &str,
        patience: Duration,
        strike: impl FnOnce() -> Result<()>,
    ) -> Result<bool> {
        let words =
            command.split_whitespace().chain(self.options.iter().map(String::as_str)).chain(["--format", "json"]);
        let events = duct::cmd(&self.program, words).stdin_null().stderr_to_stdout().unchecked().reader()?;
        let (mut lines, mut last) = (BufReader::new(&events).lines(), String::new());
        while !last.contains(text) || last.contains("run-started") {
            last = lines.next().with_context(|| format!("hapair {command} has ended before {text}: {last}"))??;
        }
        std::thread::scope(|scope| {
            scope.spawn(|| lines.map_while(Result::ok).count());
            let (struck, began) = (strike(), Instant::now());
            while struck.is_ok() && began.elapsed() < patience && events.try_wait()?.is_none() {
                std::thread::sleep(Duration::from_millis(500));
            }
            let has_succeeded = events.try_wait()?.is_some_and(|output| output.status.success());
            events.kill()?;
            struck.map(|()| has_succeeded)
        })
    }

    /// Runs hapair. Whenever the simulated pair kills it, runs the command again, or `install` if hapair asks for that.
    pub(crate) fn run_hapair(&self, command: &str) -> Result<std::process::Output> {
        let words = [self.program.as_str()].into_iter().chain(command.split_whitespace());
        let words: Vec<_> = words.chain(self.options.iter().map(String::as_str)).collect();
        let mut was_killed = false;
        loop {
            let output = run(&words)?;
            if std::mem::replace(&mut was_killed, true)
                && String::from_utf8_lossy(&output.stderr).contains("was interrupted: hapair install")
            {
                return self.run_hapair("install");
            }
            if !is_simulated() || output.status.signal() != Some(9) && output.status.code() != Some(128 + 9) {
                return Ok(output);
            }
        }
    }

    pub(crate) fn hapair(&self, command: &str) -> Result<String> {
        checked(&self.run_hapair(command)?).with_context(|| format!("hapair {command}"))
    }

    pub(crate) fn status(&self) -> Result<Value> {
        let output = self.run_hapair("status --health --format json")?;
        serde_json::from_slice(&output.stdout)
            .with_context(|| format!("hapair status: {}", String::from_utf8_lossy(&output.stderr)))
    }
}

fn run(words: &[&str]) -> Result<std::process::Output> {
    // The simulated pair has its own timeout.
    let command = if is_simulated() {
        duct::cmd(words[0], &words[1..])
    } else {
        duct::cmd("timeout", ["--foreground", LIMIT].iter().chain(words))
    };
    Ok(command.stdin_null().stdout_capture().stderr_capture().unchecked().run()?)
}

fn checked(output: &std::process::Output) -> Result<String> {
    let errors = hapair::lab::command::last_lines(&String::from_utf8_lossy(&output.stderr), 20);
    ensure!(output.status.success(), "{}\n{errors}", output.status);
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
