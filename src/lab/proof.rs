//! What a rehearsal proves on its machines after the install. Each proof prints what it saw.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

use super::machines::{Lab, Machine};
use super::program::Program;
use super::until_up;
use super::wait::{Interrupted, Wait};
use crate::answers::{Answers, HypervisorKind, Layout};
use crate::command::{print, print_message};
use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::problem::Kind;
use crate::node::{At, Cmd, Pair};
use crate::pair::cluster::{CRM_MON, ClusterView};
use crate::pair::drbd::{self, Connection, Role};
use crate::pair::fencing;
use crate::plan::variables;
use crate::run::cancel::Cancel;
use crate::run::setup::Setup;

/// How long a pair may take to come back by itself: DRBD, two mounts and a VM, on emulated machines.
pub const RECOVERY_TIMEOUT: Duration = Duration::from_secs(2700);
/// How long a VM may take to move.
const MIGRATION_TIMEOUT: Duration = Duration::from_secs(1500);
/// How long the cluster may take to restart a resource after one late monitor.
const RESTART: Duration = Duration::from_secs(300);
/// How long a guest may take until it writes (again). An emulated one boots for minutes.
const TICK_TIMEOUT: Duration = Duration::from_secs(900);

/// What the proofs work with.
pub struct ProofContext<'a> {
    /// The machines.
    pub lab: &'a mut dyn Lab,
    /// The setup that was installed on the machines.
    pub setup: &'a Setup,
    /// The connections to the machines.
    pub pair: &'a Pair,
    /// Runs the commands that a user would type.
    pub hapair: &'a Program,
    pub cancel: &'a Cancel,
}

impl ProofContext<'_> {
    /// Reconnects and waits until both machines respond. They may have been rebooted since the last command.
    pub fn reconnect(&mut self) -> Result<()> {
        for at in At::BOTH {
            self.pair.at(at).transport.reset();
        }
        until_up(self.lab, self.pair, self.cancel)
    }
}

/// Proves that the pair is healthy as it is, without causing any failure.
pub fn prove_health(stage: &ProofContext<'_>) -> Result<()> {
    prove_mirror(stage.setup, stage.pair)?;
    prove_mount(stage.setup, stage.pair)?;
    prove_cluster(stage)
}

/// Prints a proof with its observations.
pub fn report(what: &str, seen: &[String]) -> Result<()> {
    let mut text = format!("proof: {what}\n");
    for line in seen {
        text.push_str(&format!("  {line}\n"));
    }
    print(&text)
}

/// Number of the mirrored disks of all VMs.
fn disks(answers: &Answers) -> usize {
    answers.vms.iter().map(|vm| variables::volumes(answers, vm).len()).sum()
}

/// Proves that each VM has its own healthy mirror, which is primary on one node.
fn prove_each_mirror(setup: &Setup, pair: &Pair) -> Result<()> {
    let mut seen = Vec::new();
    for at in At::BOTH {
        let node = pair.at(at);
        let text = exec(pair, at, &Cmd::read(["cat", "/proc/drbd"]))?;
        let devices = drbd::proc(&text).devices;
        let sound = |device: &drbd::Device| {
            let roles = [device.role, device.peer_role];
            device.is_in_sync() && [[Role::Primary, Role::Secondary], [Role::Secondary, Role::Primary]].contains(&roles)
        };
        if devices.len() != disks(&setup.answers) || !devices.iter().all(sound) {
            bail!("{}: not every VM has a healthy mirror that is primary on one node: {text}", node.name);
        }
        seen.extend(device_lines(&text).map(|line| format!("{}: {line}", node.name)));
    }
    report("the mirror of each VM is UpToDate on both nodes, and Primary on one", &seen)
}

/// Proves that both copies of each VM's disk are identical, block by block, although nothing was copied when they were
/// created.
pub fn prove_equal_copies(stage: &ProofContext<'_>) -> Result<()> {
    // A disk that was just enlarged is still being copied.
    until_in_sync(stage)?;
    for vm in &stage.setup.answers.vms {
        exec(stage.pair, At::First, &Cmd::write(["drbdadm", "verify", &variables::mirror(&vm.name)]))?;
    }
    let text = settled(stage, "the comparison of the copies", "cs:Verify")?;
    let differ: Vec<Option<u64>> = drbd::proc(&text).devices.iter().map(|device| device.out_of_sync_kib).collect();
    if differ.len() != disks(&stage.setup.answers) || differ.iter().any(|kib| *kib != Some(0)) {
        bail!("the two copies of a VM's disk differ: {text}");
    }
    report("`drbdadm verify` finds no difference between the two copies of any VM's disk", &[])
}

/// Waits until every mirror is connected and has two equal copies.
pub(super) fn until_in_sync(stage: &ProofContext<'_>) -> Result<()> {
    let mut wait = Wait::new(stage.cancel, "the mirrors to be in sync", RESTART, Duration::from_secs(2));
    loop {
        let text = exec(stage.pair, At::First, &Cmd::read(["cat", "/proc/drbd"]))?;
        if drbd::proc(&text).devices.iter().all(drbd::Device::is_in_sync) {
            return Ok(());
        }
        wait.pause_or_time_out(&device_lines(&text).collect::<Vec<_>>().join("; "))?;
    }
}

/// Returns `/proc/drbd` of the first node, once no device's state starts with `state`.
fn settled(stage: &ProofContext<'_>, what: &str, state: &str) -> Result<String> {
    let mut wait = Wait::new(stage.cancel, what, RESTART, Duration::from_secs(2));
    loop {
        let text = exec(stage.pair, At::First, &Cmd::read(["cat", "/proc/drbd"]))?;
        if !text.contains(state) {
            return Ok(text);
        }
        wait.pause_or_time_out(&device_lines(&text).collect::<Vec<_>>().join("; "))?;
    }
}

/// One line per device, from `/proc/drbd`.
pub(super) fn device_lines(proc: &str) -> impl Iterator<Item = &str> {
    proc.lines().map(str::trim).filter(|line| line.contains(": cs:"))
}

/// Proves that the mirror is healthy: with OCFS2, both nodes are Primary and UpToDate.
pub(super) fn prove_mirror(setup: &Setup, pair: &Pair) -> Result<()> {
    if setup.answers.storage.layout == Layout::DrbdPerVm {
        return prove_each_mirror(setup, pair);
    }
    let mut seen = Vec::new();
    for at in At::BOTH {
        let node = pair.at(at);
        let text = exec(pair, at, &Cmd::read(["cat", "/proc/drbd"]))?;
        let proc = drbd::proc(&text);
        let Some(device) = proc.minor(drbd::MINOR) else { bail!("{}: DRBD's resource is not up: {text}", node.name) };
        if device.connection != Connection::Connected
            || !device.is_in_sync()
            || [device.role, device.peer_role] != [Role::Primary; 2]
        {
            bail!("{}: DRBD is not Primary and UpToDate on both sides: {text}", node.name);
        }
        let line = text
            .lines()
            .find(|line| line.trim().starts_with(&format!("{}: cs:", drbd::MINOR)))
            .unwrap_or_default()
            .trim();
        seen.push(format!("{}: {line}", node.name));
    }
    report("both nodes are Primary and UpToDate", &seen)
}

/// Proves that the shared file system is mounted on both nodes, and that each node reads what the other writes.
pub(super) fn prove_mount(setup: &Setup, pair: &Pair) -> Result<()> {
    if setup.answers.storage.layout == Layout::DrbdPerVm {
        return Ok(());
    }
    let mount = &setup.answers.storage.mount;
    let mut seen = Vec::new();
    for at in At::BOTH {
        let line = exec(pair, at, &Cmd::read(["grep", &format!(" {mount} ocfs2 "), "/proc/mounts"]))?;
        seen.push(format!("{}: {}", pair.at(at).name, line.trim()));
    }
    for at in At::BOTH {
        let file = format!("{mount}/.rehearsal-{}", at.index() + 1);
        let word = format!("written on {} at {}", pair.at(at).name, jiff::Timestamp::now());
        exec(pair, at, &Cmd::write_sh("cat > \"$1\" && sync \"$1\"", [file.clone()]).stdin(word.clone()))?;
        let read = exec(pair, at.peer(), &Cmd::read(["cat", &file]))?;
        exec(pair, at, &Cmd::write(["rm", &file]))?;
        if read != word {
            bail!("{} reads {read:?} where {} wrote {word:?}", pair.at(at.peer()).name, pair.at(at).name);
        }
        seen.push(format!("{} reads: {read}", pair.at(at.peer()).name));
    }
    report(&format!("{mount} is mounted on both, and what one writes the other reads"), &seen)
}

/// Proves that the cluster is online with quorum. Lets the cluster finish restarting resources first, because on a busy
/// host an agent's monitor operation is occasionally late.
pub(super) fn prove_cluster(stage: &ProofContext<'_>) -> Result<()> {
    let ProofContext { setup, pair, cancel, .. } = stage;
    let mut wait = Wait::new(cancel, "a healthy cluster", RESTART, Duration::from_secs(5));
    loop {
        let missing = missing(setup, &view(pair, At::First)?);
        if missing.is_empty() {
            break;
        }
        wait.pause_or_time_out(&missing.join("; "))?;
    }
    let text = exec(pair, At::First, &Cmd::read(["crm_mon", "-1", "-n"]))?;
    let seen: Vec<String> = text.lines().filter(|line| line.contains('*')).map(|line| line.trim().to_owned()).collect();
    report("the cluster is online, with quorum and with fencing", &seen)
}

/// Proves that both nodes have recorded that each node was fenced by the other, and that the BMCs, if there are any,
/// confirm this.
pub(super) fn prove_fencing(stage: &ProofContext<'_>) -> Result<()> {
    let kept = At::BOTH.map(|at| {
        let node = stage.pair.at(at);
        node.exec(&fencing::query()).map(|output| fencing::parse(&output)).with_context(|| node.name.clone())
    });
    let [first, second] = kept;
    let (first, second) = (first?, second?);
    // `hapair status` compares the records with the current fencing configuration.
    let status = ClusterStatus::query(&stage.setup.answers, stage.pair);
    if let Some(problem) =
        status.problems.iter().find(|problem| [Kind::FencingNotProved, Kind::FencingUntold].contains(&problem.kind))
    {
        bail!("`hapair status` reports: {}", problem.what);
    }
    let mut seen = Vec::new();
    for machine in Machine::BOTH {
        let name = &stage.setup.answers.nodes[machine.index()].name;
        let Some(proof) = first.proofs.get(name).filter(|proof| second.proofs.get(name) == Some(proof)) else {
            bail!(
                "the two nodes have no matching record that {name} was switched off: {:?}, {:?}",
                first.proofs,
                second.proofs
            );
        };
        seen.push(proof.describe());
        let switched = stage.lab.power_commands(machine);
        if proof.method == "ipmi" {
            if !switched.iter().any(|what| what == "set reset 1" || what == "set power 0") {
                bail!("the BMC of {name} got no command to switch it off: {switched:?}");
            }
            seen.push(format!("the BMC of {name} carried out: {}", switched.join(", ")));
        }
    }
    report("each node was really switched off by the other one, and came back as it was", &seen)
}

pub(super) fn missing(setup: &Setup, view: &ClusterView) -> Vec<String> {
    let names: Vec<String> = setup.answers.nodes.iter().map(|node| node.name.clone()).collect();
    let mut missing = view.missing_membership(&names);
    missing.extend(view.missing_resources(&[]));
    if !view.fencing_enabled {
        missing.push("fencing is off".to_owned());
    }
    for vm in &setup.answers.vms {
        // A VM on two nodes at once is being migrated, or worse. The view has already reported that case.
        if !view.resources.iter().any(|resource| resource.id == vm.name && !resource.nodes.is_empty()) {
            missing.push(format!("{} is not running", vm.name));
        }
    }
    missing
}

pub(super) fn host_of(view: &ClusterView, vm: &str) -> Option<String> {
    let resource = view.resources.iter().find(|resource| resource.id == vm)?;
    match resource.nodes.as_slice() {
        [one] => Some(one.clone()),
        _ => None,
    }
}

/// Moves the VM to the other node and back.
pub(super) fn prove_move(stage: &ProofContext<'_>, vm: &str) -> Result<()> {
    let (setup, pair) = (stage.setup, stage.pair);
    let home = host_of(&view(pair, At::First)?, vm).with_context(|| format!("{vm} is not running on any node"))?;
    let at = if home == pair.at(At::First).name { At::First } else { At::Second };
    let live = variables::supports_live_migration(&setup.answers);
    let mut seen = Vec::new();
    for target in [at.peer(), at] {
        let name = pair.at(target).name.clone();
        let before = next_tick(stage, vm)?;
        let began = Instant::now();
        // Move the VM to the other node with hapair, and back with the commands that the manual gives for a node
        // without hapair.
        let from = pair.at(target.peer()).name.clone();
        if target == at {
            exec(pair, target, &Cmd::write(["crm_resource", "--ban", "--resource", vm, "--node", &from]))?;
        } else {
            stage.hapair.run_ok(&["vm", "move", vm, &name], stage.cancel)?;
        }
        until(stage, MIGRATION_TIMEOUT, &format!("{vm} on {name}"), |view| {
            let mut missing = missing(setup, view);
            match host_of(view, vm) {
                Some(host) if host == name => {}
                Some(host) => missing.push(format!("{vm} is still on {host}")),
                None => {}
            }
            missing
        })?;
        if target == at {
            exec(pair, target, &Cmd::write(["crm_resource", "--clear", "--resource", vm]))?;
        }
        let after = next_tick(stage, vm)?;
        if live && before.boot_id != after.boot_id {
            bail!("{vm} was rebooted on {name} instead of being migrated live ({before:?}, {after:?})");
        }
        seen.push(format!(
            "{vm} on {name} after {:.0} s: tick {} then {}, uptime {} s then {} s, boot id {}",
            began.elapsed().as_secs_f64(),
            before.count,
            after.count,
            before.uptime,
            after.uptime,
            if before.boot_id == after.boot_id { "kept" } else { "new" }
        ));
    }
    let how = if live {
        "moved to the other node and back while it ran"
    } else if setup.answers.hypervisor.kind != HypervisorKind::StandIn {
        "moved to the other node and back by stop and start (this emulator can't move guests live)"
    } else {
        "'s stand-in moved to the other node and back by stop and start (no hypervisor here)"
    };
    report(&format!("{vm} {how}").replace(" 's", "'s"), &seen)
}

/// Cuts the power of both machines and starts them again: the pair and its VMs have to come back by themselves.
pub(super) fn prove_power_failure(stage: &mut ProofContext<'_>) -> Result<()> {
    let (setup, pair) = (stage.setup, stage.pair);
    let boot_ids = boot_ids(pair)?;
    print_message("cutting the power of both machines");
    for machine in Machine::BOTH {
        stage.lab.power_off(machine)?;
    }
    for at in At::BOTH {
        pair.at(at).transport.reset();
    }
    std::thread::sleep(Duration::from_secs(1));
    for machine in Machine::BOTH {
        stage.lab.power_on(machine)?;
    }
    let began = Instant::now();
    until_up(stage.lab, pair, stage.cancel)?;
    let up = began.elapsed();
    print_message(&format!(
        "both machines answer again after {:.0} s; the pair now has to recover by itself",
        up.as_secs_f64()
    ));
    if self::boot_ids(pair)?.iter().zip(&boot_ids).any(|(after, before)| after == before) {
        bail!("a machine did not reboot: its power was not cut");
    }
    until(stage, RECOVERY_TIMEOUT, "the pair to come back by itself", |view| missing(setup, view))?;
    until_in_sync(stage)?;
    let back = began.elapsed();
    prove_mirror(setup, pair)?;
    prove_mount(setup, pair)?;
    if let Some(vm) = setup.answers.vms.first() {
        next_tick(stage, &vm.name)?;
    }
    report(
        "after the power of both was cut, the pair and its VMs came back by themselves",
        &[format!("SSH after {:.0} s, everything after {:.0} s", up.as_secs_f64(), back.as_secs_f64())],
    )
}

pub(super) fn boot_ids(pair: &Pair) -> Result<[String; 2]> {
    let read = |at| exec(pair, at, &Cmd::read(["cat", "/proc/sys/kernel/random/boot_id"]));
    Ok([read(At::First)?, read(At::Second)?])
}

/// A heartbeat record, which the guest writes every two seconds and the stand-in every second.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tick {
    /// The tick's sequence number.
    pub count: u64,
    /// Seconds since the guest's own boot.
    pub uptime: String,
    /// Tells one boot of the guest from another.
    pub boot_id: String,
}

/// The VM's last tick, read on this node if possible, otherwise on the peer.
pub fn ticks(setup: &Setup, pair: &Pair, at: At, vm: &str) -> Result<Tick> {
    let limit = Cmd::read(["true"]).timeout;
    let here = last_tick(setup, pair, at, vm, limit);
    // A disk that is primary on one node can't be read on the other.
    if here.is_err() && setup.answers.storage.layout == Layout::DrbdPerVm {
        return last_tick(setup, pair, at.peer(), vm, limit);
    }
    here
}

/// The VM's last tick, read on this node only. Gives up after `limit`, because a read from a suspended mirror never
/// returns.
pub(super) fn last_tick(setup: &Setup, pair: &Pair, at: At, vm: &str, limit: Duration) -> Result<Tick> {
    const OWN_DISK: &str =
        "dd if=\"$(drbdadm sh-dev \"$1\")\" bs=4096 count=1 iflag=direct 2>/dev/null | tr -d '\\0' | head -n 1";
    let dir = variables::vm_folder(&setup.answers, vm);
    // The guest writes to its disk, bypassing the node's page cache; the stand-in writes to a file.
    let script = "if [ -e \"$1/ticks\" ]; then tail -n 1 \"$1/ticks\"; else \
                  dd if=\"$1/$2-disk0.img\" bs=4096 count=1 iflag=direct 2>/dev/null | tr -d '\\0' | head -n 1; fi";
    let cmd = match setup.answers.storage.layout {
        Layout::Ocfs2 => Cmd::read_sh(script, [dir, vm.to_owned()]),
        Layout::DrbdPerVm => Cmd::read_sh(OWN_DISK, [variables::mirror(vm)]),
    };
    let text = exec(pair, at, &cmd.timeout(limit))?;
    let words: Vec<&str> = text.split_whitespace().collect();
    match words.as_slice() {
        ["tick", count, "uptime", uptime, "boot_id", boot_id] => Ok(Tick {
            count: count.parse().with_context(|| text.clone())?,
            uptime: (*uptime).to_owned(),
            boot_id: (*boot_id).to_owned(),
        }),
        _ => bail!("{vm} doesn't write ticks: {text:?}"),
    }
}

/// Waits until the guest writes a new tick. The tick already on the disk proves nothing: it may predate a migration,
/// and the cluster reports a guest as started as soon as the guest begins to boot.
pub fn next_tick(stage: &ProofContext<'_>, vm: &str) -> Result<Tick> {
    let mut wait = Wait::new(stage.cancel, format!("a tick of {vm}"), TICK_TIMEOUT, Duration::from_secs(1));
    let mut found = None;
    loop {
        match ticks(stage.setup, stage.pair, At::First, vm) {
            Ok(now) if found.as_ref().is_some_and(|found| *found != now) => return Ok(now),
            Ok(now) => wait.pause_or_time_out(&format!("the last was {:?}", found.insert(now)))?,
            Err(error) => wait.pause_or_time_out(&format!("{error:#}"))?,
        }
    }
}

pub(super) fn view(pair: &Pair, at: At) -> Result<ClusterView> {
    ClusterView::parse(&exec(pair, at, &Cmd::read(CRM_MON))?).map_err(anyhow::Error::msg)
}

/// Waits until `missing` returns an empty list.
pub fn until(
    stage: &ProofContext<'_>,
    limit: Duration,
    what: &str,
    missing: impl Fn(&ClusterView) -> Vec<String>,
) -> Result<()> {
    let mut wait = Wait::new(stage.cancel, what, limit, Duration::from_secs(3)).with_backoff();
    loop {
        let missing = match view(stage.pair, At::First) {
            Ok(view) => missing(&view),
            Err(error) => vec![format!("{error:#}")],
        };
        if missing.is_empty() {
            return Ok(());
        }
        if let Err(error) = wait.pause_or_time_out(&missing.join("; ")) {
            if error.is::<Interrupted>() {
                return Err(error);
            }
            let table = exec(stage.pair, At::First, &Cmd::read(["crm_mon", "-1", "-r"]));
            bail!("{error}\n{}", table.unwrap_or_else(|error| format!("{error:#}")));
        }
    }
}

/// Runs a command on a node and returns its output. Any exit code but 0 is an error.
pub fn exec(pair: &Pair, at: At, cmd: &Cmd) -> Result<String> {
    let node = pair.at(at);
    let output = node.exec(cmd).with_context(|| node.name.clone())?;
    if !output.ok() {
        bail!("{}: {} exited with code {}: {}", node.name, cmd.shown(), output.code, output.errors().trim());
    }
    Ok(output.text())
}
