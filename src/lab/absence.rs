//! Proves that when a node is lost and stays down, the other node keeps the VMs running, and the lost node later
//! rejoins the pair.
//!
//! A node that comes back at once hides problems that only appear during a long outage: OCFS2 resets a node whose
//! mirror has been suspended for 150 s. With OCFS2, the node therefore stays down for longer than that.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::machines::{Link, Machine};
use super::proof::{self, ProofContext};
use super::until_up;
use super::wait::Wait;
use crate::answers::{Answers, Layout};
use crate::command::print_message;
use crate::node::{At, Cmd};

/// How long the pair may take to be healthy again once the node can come back.
const REJOIN_TIMEOUT: Duration = Duration::from_secs(2700);
/// Time limit for reading the VM's state once: while the mirror is suspended, the read never returns.
const QUERY_TIMEOUT: Duration = Duration::from_secs(15);

/// How a node is lost in a rehearsal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Loss {
    /// The node fails: it is off and doesn't start again, but its BMC responds
    Power,
    /// The node fails, and its BMC loses power too
    Mains,
    /// The cable for DRBD is cut; the second cluster link stays up
    Cable,
    /// The node is shut down cleanly
    Halt,
}

/// How a node is lost, and for how long.
#[derive(Debug, Clone, Copy)]
pub struct Absence {
    loss: Loss,
    time: Duration,
}

/// The requested absences. The default is a loss that the pair can recover from by itself. With fencing by SSH that is
/// a clean shutdown, since SSH can't power off an unresponsive node.
pub fn wanted(losses: &[Loss], answers: &Answers, seconds: Option<u64>) -> Vec<Absence> {
    let seconds = seconds.unwrap_or(if answers.storage.layout == Layout::Ocfs2 { 200 } else { 0 });
    let usual = [if answers.fencing.method.uses_ssh() { Loss::Halt } else { Loss::Power }];
    let losses = if losses.is_empty() { &usual } else { losses };
    losses.iter().map(|loss| Absence { loss: *loss, time: Duration::from_secs(seconds) }).collect()
}

/// How long the VM may take to run again, by the host's clock: fencing, plus the time until OCFS2 considers the lost
/// node dead. That takes two and a half minutes, or five times as long on emulated machines.
fn failover_limit(answers: &Answers) -> Duration {
    Duration::from_secs(600 * answers.timeout_factor()).div_f64(answers.clock_rate())
}

/// The name of the observed workload if there is no VM: the rehearsal itself writes to the shared mount.
const WORKLOAD_WITHOUT_VM: &str = "a write to the shared mount";

/// Returns a text that changes with every write: the VM's last tick or, without a VM, the result of a new write on the
/// node.
fn last_write(stage: &ProofContext<'_>, at: At, vm: Option<&str>) -> Result<String> {
    if let Some(vm) = vm {
        return proof::last_tick(stage.setup, stage.pair, at, vm, QUERY_TIMEOUT).map(|tick| format!("{tick:?}"));
    }
    if stage.setup.answers.storage.layout == Layout::DrbdPerVm {
        // Without a VM nothing is mirrored, so only check that the node itself is alive.
        return proof::exec(stage.pair, at, &Cmd::read(["cat", "/proc/uptime"]));
    }
    write_to_mount(stage, at)
}

/// Creates a file on the shared mount, removes it, and returns its content.
fn write_to_mount(stage: &ProofContext<'_>, at: At) -> Result<String> {
    let file = format!("{}/.rehearsal-away", stage.setup.answers.storage.mount);
    let script = "cat /proc/uptime >\"$1\" && sync \"$1\" && cat \"$1\" && rm \"$1\"";
    proof::exec(stage.pair, at, &Cmd::write_sh(script, [file]).timeout(QUERY_TIMEOUT))
}

impl Absence {
    /// Whether the guest of the lost node has to boot again; `None` if that depends on which node wins.
    pub fn restarts_guest(&self) -> Option<bool> {
        (self.loss != Loss::Cable).then_some(self.loss != Loss::Halt)
    }

    /// Describes the loss, for the output.
    pub fn title(&self) -> &'static str {
        match self.loss {
            Loss::Power => "a node stays off",
            Loss::Mains => "a node and its BMC stay off",
            Loss::Cable => "the mirror's cable stays cut",
            Loss::Halt => "a node stays shut down",
        }
    }

    /// Runs the proof. Fails if the VMs don't keep running, or the pair doesn't become healthy again.
    pub fn prove(&self, stage: &mut ProofContext<'_>) -> Result<()> {
        let vm = stage.setup.answers.vms.first().map(|vm| vm.name.clone());
        let host = match &vm {
            Some(vm) => {
                let view = proof::view(stage.pair, At::First)?;
                proof::host_of(&view, vm).with_context(|| format!("{vm} is not running on any node"))?
            }
            None => stage.pair.at(At::Second).name.clone(),
        };
        // Lose the node that runs the VM. That is the harder case, since the VM has to fail over.
        let lost = if host == stage.pair.at(At::First).name { At::First } else { At::Second };
        let boots = proof::boot_ids(stage.pair)?;
        let before = last_write(stage, lost, vm.as_deref())?;
        print_message(self.title());
        if stage.setup.answers.storage.layout == Layout::Ocfs2 {
            // After this write, the other node needs a lock from the lost node to access the mount, and blocks until
            // OCFS2 declares the lost node dead.
            write_to_mount(stage, lost)?;
        }
        let began = Instant::now();
        self.lose(stage, lost)?;
        let silence = self.watch(stage, lost, vm.as_deref(), before, began)?;
        let away = began.elapsed();
        let survivor = self.survivor(stage, lost, &boots)?;
        let name = stage.pair.at(survivor).name.clone();
        let mirror = Self::mirror_state(stage, survivor);
        let returned = Instant::now();
        self.restore(stage, lost)?;
        until_up(stage.lab, stage.pair, stage.cancel)?;
        let setup = stage.setup;
        proof::until(stage, REJOIN_TIMEOUT, "the node to rejoin the pair", |view| proof::missing(setup, view))?;
        proof::until_in_sync(stage)?;
        let whole = returned.elapsed();
        proof::prove_mirror(stage.setup, stage.pair)?;
        proof::prove_mount(setup, stage.pair)?;
        proof::report(
            &format!(
                "{} for {} s: the other node carries on, and the pair is healthy again afterwards",
                self.title(),
                away.as_secs()
            ),
            &[
                format!(
                    "{} was silent for {:.0} s; {name} was not reset: {mirror}",
                    vm.as_deref().unwrap_or(WORKLOAD_WITHOUT_VM),
                    silence.as_secs_f64()
                ),
                format!("{} back in the pair after {:.0} s", stage.pair.at(survivor.peer()).name, whole.as_secs_f64()),
            ],
        )
    }

    fn lose(&self, stage: &mut ProofContext<'_>, lost: At) -> Result<()> {
        let machine = Machine::BOTH[lost];
        match self.loss {
            Loss::Cable => return stage.lab.set_link(Link::Cluster, false),
            Loss::Halt => {
                stage.lab.set_broken(machine, true);
                // The connection breaks when the machine goes down, so the result means nothing.
                let _ = stage.pair.at(lost).exec(&Cmd::write(["systemctl", "poweroff"]));
                let mut wait =
                    Wait::new(stage.cancel, "the node to switch itself off", REJOIN_TIMEOUT, Duration::from_secs(1));
                while self.time.is_zero() && stage.lab.is_on(machine) {
                    wait.pause_or_time_out("it is shutting down")?;
                }
            }
            Loss::Power | Loss::Mains => {
                stage.lab.set_broken(machine, true);
                if self.loss == Loss::Mains {
                    stage.lab.set_bmc(machine, false)?;
                }
                stage.lab.power_off(machine)?;
            }
        }
        stage.pair.at(lost).transport.reset();
        Ok(())
    }

    fn restore(&self, stage: &mut ProofContext<'_>, lost: At) -> Result<()> {
        let machine = Machine::BOTH[lost];
        if self.loss == Loss::Cable {
            return stage.lab.set_link(Link::Cluster, true);
        }
        if self.loss == Loss::Mains {
            stage.lab.set_bmc(machine, true)?;
        }
        stage.lab.set_broken(machine, false);
        stage.lab.power_on(machine)
    }

    /// Waits until the absence has lasted long enough and the VM is writing. Returns the longest interval without a
    /// write. After a cable cut, either node may be the survivor.
    fn watch(
        &self,
        stage: &ProofContext<'_>,
        lost: At,
        vm: Option<&str>,
        mut latest: String,
        began: Instant,
    ) -> Result<Duration> {
        let nodes = self.candidates(lost);
        let name = vm.unwrap_or(WORKLOAD_WITHOUT_VM);
        let (mut wrote, mut silence) = (Duration::ZERO, Duration::ZERO);
        let limit = self.time + failover_limit(&stage.setup.answers);
        let mut wait = Wait::new(stage.cancel, format!("{name} on the other node"), limit, Duration::from_secs(2));
        loop {
            let tick = nodes.iter().find_map(|at| last_write(stage, *at, vm).ok());
            let writes = tick.as_ref().is_some_and(|now| *now != latest);
            latest = tick.unwrap_or(latest);
            let now = began.elapsed();
            silence = silence.max(now.saturating_sub(wrote));
            if writes {
                wrote = now;
                if now >= self.time {
                    return Ok(silence);
                }
            }
            wait.pause_or_time_out(&if writes {
                format!("{name} writes")
            } else {
                Self::describe(stage, &nodes, name)
            })?;
        }
    }

    fn candidates(&self, lost: At) -> Vec<At> {
        if self.loss == Loss::Cable { vec![lost, lost.peer()] } else { vec![lost.peer()] }
    }

    fn describe(stage: &ProofContext<'_>, nodes: &[At], name: &str) -> String {
        let seen: Vec<String> =
            nodes.iter().map(|at| format!("{}: {}", stage.pair.at(*at).name, Self::mirror_state(stage, *at))).collect();
        format!("{name} writes nothing; {}", seen.join("; "))
    }

    /// The node that has not rebooted.
    fn survivor(&self, stage: &ProofContext<'_>, lost: At, boots: &[String; 2]) -> Result<At> {
        let stayed = |at: &At| {
            let boot = proof::exec(stage.pair, *at, &Cmd::read(["cat", "/proc/sys/kernel/random/boot_id"]));
            boot.is_ok_and(|boot| boot == boots[*at])
        };
        let nodes = if self.loss == Loss::Cable { vec![lost, lost.peer()] } else { vec![lost.peer()] };
        nodes
            .into_iter()
            .find(stayed)
            .with_context(|| format!("no node survived without a reset while {}", self.title()))
    }

    /// The state of a node's mirrors, in one line.
    fn mirror_state(stage: &ProofContext<'_>, at: At) -> String {
        match proof::exec(stage.pair, at, &Cmd::read(["cat", "/proc/drbd"])) {
            Ok(text) => match proof::device_lines(&text).collect::<Vec<_>>().join("; ") {
                lines if lines.is_empty() => "DRBD is not up".to_owned(),
                lines => lines,
            },
            Err(error) => format!("{error:#}"),
        }
    }
}
