//! `hapair node replace` and `replace-disk`. The install does the work; this module checks the direction of the copy,
//! and records how the new hardware differs.

mod bmc;
mod system;

use std::io::IsTerminal as _;
use std::ops::ControlFlow;

use anyhow::{Context as _, Result};
use console::Term;
use dialoguer::Input;
use serde_json::json;

pub use self::bmc::NewBmc;
pub use self::system::NewSystem;
use super::operation::sequence::{Sequence, remove_mark, set_mark};
use super::operation::{Operation, Options, Runner, node_named};
use super::{former_keys, install, print_message, prove, root_key, rotate_keys, vm};
use crate::answers::{Answers, Create, Layout, MAIN_POOL, edit};
use crate::diagnosis::status::ClusterStatus;
use crate::exit;
use crate::node::{At, Cmd, TransportError, host_key};
use crate::pair::device::bytes;
use crate::pair::drbd::DiskState;
use crate::pair::drbd::mirror::{Mirror, Replica};
use crate::pair::facts::{Depth, Facts};
use crate::plan::action::Action;
use crate::plan::action::command::Command;
use crate::plan::operation::Invocation;
use crate::plan::vm::VmOperation;
use crate::plan::{Plan, PlannedAction, PlannedStep};
use crate::run::failure::{Failure, failed, refused, unreachable};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;
use crate::ui::report::style::Style;
use crate::ui::theme::Theme;

/// The text of the replacement's mark if the fencing of both nodes has to be proved again.
const PROVES_BOTH: &str = "prove both";

/// The hardware that is replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// The whole machine.
    Machine,
    /// The disk that backs the mirrors.
    Disk,
}

/// How a new disk differs from the one in the answers.
#[derive(Debug, Clone, clap::Args)]
pub struct NewDisk {
    /// The partition for the mirror [default: the one in the answers; ask if there is no such device]
    #[arg(long, value_name = "PATH")]
    device: Option<String>,
    /// Allow all data on the disk to be destroyed; confirm with the disk's serial number or by-id name
    #[arg(long, value_name = "SERIAL")]
    erase: Option<String>,
    /// The pool that the new disk is for
    #[arg(long, value_name = "POOL", default_value = MAIN_POOL)]
    pool: String,
}

impl NewDisk {
    /// The device that the answers name for this disk's pool on a node.
    fn path<'a>(&self, answers: &'a Answers, at: At) -> &'a str {
        let pool = answers.pools.iter().find(|pool| pool.name == self.pool);
        pool.map_or(&answers.nodes[at].device, |pool| &pool.devices[at])
    }

    fn size(&self, answers: &Answers, facts: &[Facts; 2], at: At) -> Option<u64> {
        let create = if self.pool == MAIN_POOL { answers.storage.create } else { Create::No };
        facts[at].size(self.path(answers, at), create)
    }

    /// Returns the answers text with the new disk's device and consent.
    fn apply(&self, answers: &Answers, at: At, text: &str) -> Result<String> {
        if self.pool == MAIN_POOL {
            return set(&set(text, at, "device", self.device.as_deref())?, at, "erase", self.erase.as_deref());
        }
        let mut pool = answers.pool(&self.pool).map_err(exit::WrongUsage)?;
        let index = answers.pools.iter().position(|own| *own == pool).unwrap_or_default();
        pool.devices[at] = self.device.clone().unwrap_or(pool.devices[at].clone());
        pool.erase[at] = self.erase.clone().or(pool.erase[at].take());
        // The second device is written even if it equals the first, because the text may have an earlier value.
        let mut keys = pool.keys().into_iter().chain([("second_device", pool.devices[1].as_str())]);
        keys.try_fold(text.to_owned(), |text, (key, value)| edit::set(&text, &format!("pools[{index}].{key}"), value))
    }
}

/// New hardware, and how it differs from the answers.
#[derive(Debug, Clone)]
pub struct Replacement {
    pub part: Part,
    /// Fingerprint of the new host key.
    pub host_key: Option<String>,
    pub disk: NewDisk,
    pub bmc: NewBmc,
    pub system: NewSystem,
}

/// Runs the replacement, and returns the exit code.
pub fn run(setup: &Setup, name: &str, new: &Replacement, options: &Options<'_>) -> Result<u8> {
    let at = node_named(&setup.answers, name)?;
    let verb = if new.part == Part::Machine { "replace" } else { "replace-disk" };
    let command = format!("node {verb} {name}");
    let text = new.disk.apply(&setup.answers, at, &new.system.apply(at, setup.text()?)?)?;
    let text = new.bmc.apply(setup, at, &text)?;
    let next = setup.edited(&text, None)?;
    Sequence::run(setup, &command, &["node", verb, name], options, |options| {
        if !new.system.is_set() {
            return stages(setup, next, at, new, &command, options);
        }
        let status = ClusterStatus::query(&setup.answers, &setup.connect_available_read_only()?);
        check_direction(setup, &status, at, noted(setup, &status, at).is_some())?;
        match new.system.install(next, at, &command, options)? {
            ControlFlow::Break(code) => Ok(code),
            ControlFlow::Continue(next) => {
                let host_key = next.noted_live_system(&next.answers.nodes[at]).or(new.host_key.clone());
                stages(setup, next, at, &Replacement { host_key, ..new.clone() }, &command, options)
            }
        }
    })
}

/// Returns the answers text with a node's key set to `value`, or unchanged if `value` is `None`.
fn set(text: &str, at: At, key: &str, value: Option<&str>) -> Result<String> {
    value.map_or_else(|| Ok(text.to_owned()), |value| edit::set(text, &format!("nodes[{}].{key}", at.index()), value))
}

/// The name of the mark that identifies an interrupted replacement, because the node looks healthy halfway through.
fn mark(node: &str) -> String {
    format!("replacing-{node}")
}

/// The text of the replacement's mark, if the replacement has begun.
fn noted(setup: &Setup, status: &ClusterStatus, at: At) -> Option<String> {
    let mark = mark(setup.answers.names()[at]);
    let on_peer = status.nodes[at.peer()].as_ref().ok().and_then(|node| node.notes.get(&mark).cloned());
    // Earlier releases stored the mark in the state folder.
    on_peer.or_else(|| std::fs::read_to_string(setup.state.join(&mark)).ok())
}

/// Runs the stages of a replacement. `next` contains the answers as updated by the options for the new hardware.
fn stages(
    setup: &Setup,
    mut next: Setup,
    at: At,
    new: &Replacement,
    command: &str,
    options: &Options<'_>,
) -> Result<u8> {
    let name = setup.answers.names()[at];
    let runner = Runner::begin(setup, command, options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Only(at.peer()))?;
    let status = ClusterStatus::query(&setup.answers, &session.pair);
    let (mark, noted) = (mark(name), noted(setup, &status, at));
    check_direction(setup, &status, at, noted.is_some())?;
    let variables = json!({"node": name, "peer": setup.answers.names()[at.peer()]});
    let mut unstandby = Operation::load(setup, &Invocation::new("node-replace", variables))?;
    match &status.nodes[at] {
        Err(TransportError::HostKey(_)) if new.part == Part::Machine && options.dry_run => {
            unstandby.preview = Some(format!(
                "{name} has a new host key, which you would have to confirm. Then the install would run: it copies all data to \
                 {name}, fences it once, and replaces the pair's keys."
            ));
            return runner.show_offline(&unstandby);
        }
        Err(TransportError::HostKey(_)) if new.part == Part::Machine => {
            let fingerprint = accept_host_key(setup, at, new.host_key.as_deref())?;
            let had_one = edit::find(next.text()?, &format!("nodes[{}].host_key", at.index()));
            next = next.edited(&set(next.text()?, at, "host_key", had_one.and(Some(&fingerprint)))?, None)?;
        }
        Err(TransportError::Auth(_)) if new.part == Part::Machine && next.answers.nodes[at].login_user.is_some() => {}
        Err(lost) => return Err(unreachable(name, lost).into()),
        Ok(_) => {}
    }
    root_key::install(&next, options.dry_run)?;

    // A different BMC changes the fencing configuration, so both nodes need a new proof.
    let mut proves_both = noted.is_some_and(|noted| noted.trim() == PROVES_BOTH);
    if new.part == Part::Machine {
        let is_new;
        (next, is_new) = bmc::ensure_login(next, &session.pair, at, !options.dry_run)?;
        proves_both |= is_new;
    }
    let (facts, _) = next.read(&next.connect(false)?, Depth::Whole)?;
    let disk = &new.disk;
    if disk.size(&next.answers, &facts, at).is_none() && disk.device.is_none() && std::io::stdin().is_terminal() {
        let device = Some(ask_for_device(name, disk.path(&next.answers, at), &facts[at])?);
        next = next.edited(&NewDisk { device, ..disk.clone() }.apply(&next.answers, at, next.text()?)?, None)?;
    }
    check_size(&next.answers, disk, &facts, at)?;
    check_sectors(&next.answers, disk, &facts, at)?;
    next.measure()?;
    let is_proving = prove::is_begun(setup, &status);
    let in_standby =
        status.view.as_ref().and_then(|view| view.node(name)).is_some_and(|node| node.standby) && !is_proving;
    // `on_peer` builds a plan that runs a single command on the surviving node.
    let (step, hash) = (unstandby.plan.steps[0].clone(), unstandby.plan.hash.clone());
    let on_peer = |command: Command| {
        let instances = At::BOTH.map(|it| (it != at).then(|| Action::Command(command.clone())));
        let actions = vec![PlannedAction { id: "mark".to_owned(), vm: None, instances }];
        Plan { steps: vec![PlannedStep { actions, ..step.clone() }], hash: hash.clone() }
    };
    if in_standby || !options.dry_run {
        let text = match new.part {
            _ if proves_both => PROVES_BOTH,
            Part::Machine => "begun",
            Part::Disk => "disk",
        };
        let mut plan = on_peer(set_mark(format!("note that {name} is being replaced"), &mark, text));
        plan.steps[0].step.title = format!("Begin to replace {name}");
        if new.part == Part::Machine && session.ahead == Some(at.peer()) {
            let discard = on_peer(crate::plan::alone::discard()).steps.remove(0).actions;
            plan.steps[0]
                .actions
                .extend(discard.into_iter().map(|action| PlannedAction { id: "discard".to_owned(), ..action }));
        }
        plan.steps[0].actions.extend(step.actions.iter().filter(|_| in_standby).cloned());
        let code = runner.execute(&session, Operation { plan, summary: Box::new(|_| Ok(Vec::new())), ..unstandby })?;
        // A dry run ends here, because the install's own preview would stop at the standby.
        if code != exit::DONE || options.dry_run {
            return Ok(code);
        }
    }
    drop((session, runner));
    if new.part == Part::Disk && setup.answers.storage.layout == Layout::DrbdPerVm && !options.dry_run {
        let runner = Runner::begin(setup, command, options)?;
        let session =
            runner.live(&Setup::connect_available, RequiredNodes::Both("the new disk is set up from both nodes"))?;
        let release = Operation::load(
            setup,
            &Invocation::new(
                "node-release-disk",
                json!({"node": name, "group": crate::pair::lvm::group(&new.disk.pool)}),
            ),
        )?;
        let code = runner.execute(&session, Operation { summary: Box::new(|_| Ok(Vec::new())), ..release })?;
        if code != exit::DONE {
            return Ok(code);
        }
    }
    // Replace the pair's keys: whoever has the old machine has the old keys.
    let changes_keys = new.part == Part::Machine && !options.dry_run;
    if changes_keys {
        former_keys::revoke(&next, at)?;
        copy_disk_marks(&next, &status, at)?;
    }

    next.answers.fencing.skip_proof = proves_both;
    let mut code =
        if is_proving { exit::DONE } else { install::run(&next, &install::Run::whole(command, options.clone()))? };
    if code == exit::DONE && !options.dry_run && proves_both {
        code = prove::both_nodes(&next, options)?;
    }
    if code == exit::DONE && changes_keys {
        code = rotate_keys::run(&next, options)?;
    }
    if code == exit::DONE && !options.dry_run {
        code = try_a_vm(&next, at, options)?;
    }
    if code != exit::DONE || options.dry_run {
        return Ok(code);
    }
    let _ = std::fs::remove_file(setup.state.join(&mark));
    let runner = Runner::begin(&next, command, options)?;
    let session =
        runner.live(&Setup::connect_available, RequiredNodes::Both("the replacement is finished on both nodes"))?;
    let mut plan = on_peer(remove_mark(format!("note that {name} has been replaced"), &mark));
    plan.steps[0].step.title = format!("Finish replacing {name}");
    let advice = if changes_keys { secrets_to_change(&next, name)? } else { Vec::new() };
    runner.execute(&session, Operation { summary: Box::new(|_| Ok(advice)), ..Operation::new(plan, None) })
}

/// Gives a new machine the marks that keep a VM from starting on half-written disks.
fn copy_disk_marks(setup: &Setup, status: &ClusterStatus, at: At) -> Result<()> {
    const COPY: &str = r#"mkdir -p -m 700 /var/lib/hapair && echo "$2" >"/var/lib/hapair/$1" && sync"#;
    let notes = status.nodes[at.peer()].iter().flat_map(|node| &node.notes);
    for (name, text) in notes.filter(|(name, _)| name.starts_with("restore-") || name.starts_with("rollback-")) {
        let node = setup.connect(true)?.at(at).clone();
        let output = node.exec(&Cmd::write_sh(COPY, [name, text])).map_err(|lost| unreachable(&node.name, &lost))?;
        anyhow::ensure!(output.ok(), failed(Some(&node.name), output.errors(), "correct that, and repeat the command"));
    }
    Ok(())
}

/// Returns advice that lists the other secrets on the old machine, which only the user can change.
fn secrets_to_change(setup: &Setup, name: &str) -> Result<Vec<String>> {
    let settings = setup.config()?.document.settings();
    let mut lines = vec![format!(
        "The pair has new keys. Unless the disks of the old {name} were wiped or destroyed, change what else is on them:"
    )];
    lines.extend(settings.iter().filter(|it| it.is_credential()).map(|it| format!("  {} of the answers", it.key)));
    lines.extend(
        setup.answers.web.iter().map(|_| "  the passwords and second factors of the web page's users".to_owned()),
    );
    lines.extend(
        setup.answers.encryption.iter().map(|_| "  the disk key: hapair encryption recovery-key --new".to_owned()),
    );
    lines.push("  its root's SSH key, wherever you have authorised that, such as on a backup server".to_owned());
    Ok(lines)
}

/// Checks the direction of the copy: the peer must have all data, and the replaced node must not.
fn check_direction(setup: &Setup, status: &ClusterStatus, at: At, continued: bool) -> Result<(), Failure> {
    let [name, peer] = [at, at.peer()].map(|at| setup.answers.names()[at]);
    let ours = || status.mirrors.iter().filter(|mirror| mirror.shared || !mirror.vms.is_empty());
    let disk = |mirror: &Mirror, at| mirror.on(at).map_or(DiskState::NotUp, Replica::disk);
    let is_online = status.view.as_ref().and_then(|view| view.node(name)).is_some_and(|node| node.online);
    // A pool that no mirror uses shows its failure only by its absence.
    let lacks = |pool: &str| status.nodes[at].as_ref().is_ok_and(|node| !node.pools.contains_key(pool));
    let has_storage =
        (ours().next().is_some() || !lacks(MAIN_POOL)) && !setup.answers.pools.iter().any(|pool| lacks(&pool.name));
    if !continued && is_online && has_storage && ours().all(|mirror| disk(mirror, at) == DiskState::UpToDate) {
        let what = format!("{name} is a member of the cluster, and its copies are up to date");
        let next = format!("check the name; to change working hardware: hapair node drain {name}, then power it off");
        return Err(refused(None, what, &next));
    }
    if let Some(mirror) = ours().find(|mirror| disk(mirror, at.peer()) != DiskState::UpToDate) {
        let what =
            format!("{peer} can't be copied from: its copy of {} is {}", mirror.resource, disk(mirror, at.peer()));
        return Err(refused(None, what, "`hapair status` says what to do; keep the old disk until then"));
    }
    if !status.nodes[at.peer()].as_ref().is_ok_and(|node| node.cluster.as_ref().is_ok_and(|view| view.quorum)) {
        return Err(refused(None, format!("{peer} has no quorum"), &format!("hapair recover alone {peer}")));
    }
    Ok(())
}

/// Replaces the known host key by the one that the user confirms, and returns its fingerprint.
fn accept_host_key(setup: &Setup, at: At, given: Option<&str>) -> Result<String> {
    let node = &setup.answers.nodes[at];
    let lost = |lost: TransportError| unreachable(&node.name, &lost);
    let target = setup.target(node).context("this machine has no host key to check")?;
    let keys = host_key::presented(&target).map_err(lost)?;
    let best = keys.first().context("it presents no host key")?;
    let shown = format!(
        "it presents {}. On its own console, `ssh-keygen -lf {}` must print that",
        best.fingerprint,
        best.file()
    );
    let confirmed = match given {
        Some(given) => keys.iter().find(|key| key.fingerprint == given.trim()),
        None if std::io::stdin().is_terminal() => {
            print_message(&format!("{} has a new host key: {shown}.", node.name));
            print_message("Type yes if it does:");
            (read_line()? == "yes").then_some(best)
        }
        None => None,
    };
    let key =
        confirmed.ok_or_else(|| lost(TransportError::HostKey(format!("{shown}; then give it with --host-key"))))?;
    for file in host_key::replace(&target, key).map_err(lost)? {
        print_message(&format!(
            "warning: {} still has the old host key of {}; remove it with ssh-keygen -R",
            file.display(),
            node.name
        ));
    }
    Ok(key.fingerprint.clone())
}

fn ask_for_device(node: &str, missing: &str, facts: &Facts) -> Result<String> {
    print_message(&format!("{node} has no {missing}. It has:"));
    for disk in &facts.disks {
        print_message(&format!("  {} ({})", disk.path(), bytes(disk.bytes)));
        disk.parts.iter().for_each(|part| print_message(&format!("    {} ({})", part.path, bytes(part.bytes))));
    }
    print_message("Which device is for the mirror?");
    read_line()
}

fn read_line() -> Result<String> {
    let line: String = Input::with_theme(&Theme::new(Style::detect())).report(false).interact_on(&Term::stderr())?;
    Ok(line.trim().to_owned())
}

fn check_size(answers: &Answers, disk: &NewDisk, facts: &[Facts; 2], at: At) -> Result<(), Failure> {
    let ([node, peer], device) = ([at, at.peer()].map(|at| answers.names()[at]), disk.path(answers, at));
    let what = match [at, at.peer()].map(|at| disk.size(answers, facts, at)) {
        [None, _] => format!("there is no {device}"),
        // Disks of the same nominal size differ slightly. The install checks whether the data fits.
        [Some(new), Some(old)] if new < old - old / 100 => {
            format!("{device} has {}, but the device of {peer} has {}", bytes(new), bytes(old))
        }
        _ => return Ok(()),
    };
    Err(refused(Some(node), what, "create a partition that is large enough, and name it with --device"))
}

/// Refuses differing sector sizes. On a running pair, the preflight would only warn about them.
fn check_sectors(answers: &Answers, disk: &NewDisk, facts: &[Facts; 2], at: At) -> Result<(), Failure> {
    match [at, at.peer()].map(|at| facts[at].sector_size(disk.path(answers, at))) {
        [Some(new), Some(old)] if new != old => {
            let what = format!(
                "the new disk has sectors of {new} bytes, and its peer of {old}: DRBD would keep detaching one"
            );
            let next =
                format!("use a disk with sectors of {old} bytes; many can be reformatted (`nvme format`, `sg_format`)");
            Err(refused(Some(answers.names()[at]), what, &next))
        }
        _ => Ok(()),
    }
}

/// Tests the new node by live-migrating the smallest movable VM to it and back.
fn try_a_vm(setup: &Setup, at: At, options: &Options<'_>) -> Result<u8> {
    let name = setup.answers.names()[at];
    let status = ClusterStatus::query(&setup.answers, &setup.connect(false)?);
    if let Some(vm) = status.losses[at].taken_over.first() {
        print_message(&format!("{vm} runs on {name}."));
        return Ok(exit::DONE);
    }
    let movable = status.vms.iter().filter(|vm| vm.node.is_some() && vm.bound.is_none());
    let Some(smallest) = movable.min_by_key(|vm| vm.memory_mib.unwrap_or(u64::MAX)) else {
        print_message(&format!(
            "warning: no running VM can move live, so none was tried on {name}; see `hapair status`"
        ));
        return Ok(exit::DONE);
    };
    for to in [at, at.peer()] {
        match vm::run(setup, &smallest.name, &VmOperation::Move(to), options)? {
            exit::DONE => {}
            code => return Ok(code),
        }
    }
    print_message(&format!("{} has run on {name}, so VMs can fail over to that node again.", smallest.name));
    Ok(exit::DONE)
}
