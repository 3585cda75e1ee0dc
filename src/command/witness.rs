//! `hapair witness add` and `remove`. The install does the work; this orders it so that no VM stops and no node is ever without fencing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, Result};

use super::node::{self, NodeOperation};
use super::operation::{Operation, Options, Runner};
use super::{answers_file, install, prove, say};
use crate::answers::load::{self, LoadError};
use crate::answers::{Witness, edit};
use crate::exit::{self, WrongUsage};
use crate::judge::status::{ClusterStatus, proof};
use crate::node::{At, host_key};
use crate::pair::fencing::object;
use crate::plan::action::Action;
use crate::plan::action::watchdog_reset::WatchdogReset;
use crate::run::failure::{refused, unreachable};
use crate::run::session::Needs;
use crate::run::setup::{GlobalOptions, Setup};
use crate::run::state;

const BOTH: Needs = Needs::Both("the votes are changed only while both nodes are up");

/// The machine that is to be the witness.
#[derive(Debug, Clone, clap::Args)]
pub struct NewWitness {
    /// How to log in to it: USER@HOST[:PORT], or `local` [default: `witness` in the answers]
    #[arg(value_name = "LOGIN")]
    login: Option<String>,
    /// Fingerprint of its SSH host key, if that is not known yet
    #[arg(long, value_name = "SHA256:...")]
    host_key: Option<String>,
    /// Where the nodes reach it [default: the host of LOGIN]
    #[arg(long, value_name = "HOST")]
    address: Option<String>,
}

impl NewWitness {
    /// The text of the answers with this witness.
    fn apply(&self, text: &str) -> Result<String> {
        let old = edit::find(text, "witness").is_some();
        if !old && self.login.is_none() {
            return Err(WrongUsage("name the witness: hapair witness add USER@HOST".to_owned()).into());
        }
        // Host key and address of another machine don't apply.
        let text = if old && self.login.is_some() { edit::remove_section(text, "witness")? } else { text.to_owned() };
        let values = [("ssh", &self.login), ("host_key", &self.host_key), ("address", &self.address)];
        let mut given = values.into_iter().filter_map(|(key, value)| Some((key, value.as_deref()?)));
        given.try_fold(text, |text, (key, value)| edit::set(&text, &format!("witness.{key}"), value))
    }
}

/// Adds the witness, and returns the exit code. The answers in `file` may be invalid for want of it, so they are read here.
///
/// # Errors
/// No witness is named (2), the answers don't allow one (3), a machine that can't be one (4) or does not answer (5), a held lock (7).
pub fn add(file: &Path, places: &GlobalOptions, new: &NewWitness, options: &Options<'_>) -> Result<u8> {
    let text = new.apply(&answers_file::text(file)?)?;
    let loaded = load::unwritten(&text, file, file.parent().unwrap_or(Path::new(".")), &BTreeMap::new());
    let answers = loaded.map_err(LoadError::Problems)?.answers;
    let mut setup = Setup { file: Some(file.to_owned()), ..Setup::new(answers, places.clone())? };
    setup.measure()?;
    let Witness { ssh, host_key, .. } = setup.answers.witness.as_ref().context("the answers have no witness")?;
    if let Some(target) = setup.target_of(ssh) {
        state::make(&setup.state)?;
        host_key::settle(&target, host_key.as_deref()).map_err(|lost| unreachable("the witness", &lost))?;
    }
    let is_switching = setup.answers.fencing.method.watchdog().is_some() && !survey(&setup, options)?.has_its_fencing;
    // Nothing counts before the step messaging, so the answers stay as they are if this machine is refused.
    let mut code = steps(&setup, "witness add", Some(&["witness"]), options)?;
    if code != exit::DONE {
        return Ok(code);
    }
    if options.dry_run {
        let more =
            if is_switching { " Each node would be drained and restarted twice, for the new fencing." } else { "" };
        say(&format!("Then Corosync would load a configuration with three votes, while the VMs run.{more}"));
        return Ok(code);
    }
    save(file, &text)?;
    if is_switching {
        code = steps(&setup, "witness add", Some(&["messaging"]), options)?;
        for _ in At::BOTH {
            if code == exit::DONE {
                code = test_a_watchdog(&setup, options)?;
            }
        }
    }
    if code == exit::DONE {
        code = finish(&mut setup, "witness add", is_switching, options)?;
    }
    if code == exit::DONE {
        say("The witness has a vote. Keep it running: while it is down, the loss of one node stops the VMs of both.");
    }
    Ok(code)
}

/// Removes the witness, and returns the exit code.
///
/// # Errors
/// A fencing method that needs it (4), a node that does not answer (5), a held lock (7).
pub fn remove(mut setup: Setup, options: &Options<'_>) -> Result<u8> {
    if setup.answers.fencing.method.watchdog().is_some() {
        let what = "the fencing method `watchdog` needs a witness".to_owned();
        let next = "choose another method in the answers first; or change the witness: hapair witness add USER@HOST";
        return Err(refused(None, what, next).into());
    }
    let file = setup.file.clone().context("there is no answers file")?;
    let text = answers_file::text(&file)?;
    let text = if setup.answers.witness.is_some() { edit::remove_section(&text, "witness")? } else { text };
    let found = survey(&setup, options)?;
    // SBD has to be gone first, and goes only with a restart of its node.
    if found.has_diskless_sbd {
        if setup.answers.witness.is_none() {
            let what =
                "SBD still runs without a disk, and needs the witness until each node has been restarted".to_owned();
            return Err(refused(None, what, "put `witness` back into the answers, and run this again").into());
        }
        let code = finish(&mut setup, "witness remove", true, options)?;
        if code != exit::DONE || options.dry_run {
            return Ok(code);
        }
    }
    setup.answers.witness = None;
    if !options.dry_run {
        save(&file, &text)?;
    }
    finish(&mut setup, "witness remove", false, options)
}

fn save(file: &Path, text: &str) -> Result<()> {
    if answers_file::text(file)? != text {
        answers_file::rewrite(file, text.as_bytes())?;
        say(&format!("updated {}", file.display()));
    }
    Ok(())
}

struct Found {
    /// The cluster has the devices of the answers and no others, and they are proved.
    has_its_fencing: bool,
    has_diskless_sbd: bool,
}

fn survey(setup: &Setup, options: &Options<'_>) -> Result<Found> {
    let answers = &setup.answers;
    let looking = Options { dry_run: true, ..options.clone() };
    let session = Runner::begin(setup, "witness", &looking)?.live(&Setup::connect_even_one, BOTH)?;
    let (status, _) = ClusterStatus::quick_look(answers, &session.pair, None);
    let Some((at, _)) = status.cluster() else {
        return Err(refused(None, "the cluster does not answer on either node".to_owned(), "hapair status").into());
    };
    let wanted: BTreeSet<String> = object::ids(&answers.fencing.method, answers.names()).into_iter().collect();
    let loaded = status.nodes[at].iter().flat_map(|node| &node.fencing_objects).map(|object| object.id.clone());
    // An interrupted run has left its proofs skipped.
    let is_proved = status.fencing.proved.iter().all(|it| it.state == proof::State::Proved);
    let is_drained = status.view.iter().flat_map(|view| &view.nodes).any(|node| node.standby);
    let mut sbds = status.nodes.iter().flatten().filter_map(|node| node.sbd.as_ref().ok());
    Ok(Found {
        has_its_fencing: wanted == loaded.collect() && is_proved && !is_drained,
        has_diskless_sbd: sbds.any(|sbd| sbd.running && sbd.disks.is_empty()),
    })
}

fn steps(setup: &Setup, command: &str, ids: Option<&[&str]>, options: &Options<'_>) -> Result<u8> {
    let run = install::Run {
        command: command.to_owned(),
        steps: ids.map(|ids| ids.iter().map(|id| (*id).to_owned()).collect()),
        with_needs: false,
        continue_after_reboot: false,
        options: options.clone(),
    };
    install::run(setup, &run)
}

/// The whole install. `is_switching`: to another fencing, whose proofs come afterwards, with one node drained at a time.
fn finish(setup: &mut Setup, command: &str, is_switching: bool, options: &Options<'_>) -> Result<u8> {
    (setup.answers.fencing.skip_proof, setup.answers.fencing.replace) = (is_switching, is_switching);
    let is_proving = is_switching && !options.dry_run;
    // The install refuses a node in standby, as an interrupted proof leaves it.
    let mut code = if is_proving { resume_drained(setup, options)? } else { exit::DONE };
    if code == exit::DONE {
        code = steps(setup, command, None, options)?;
    }
    if code == exit::DONE && is_proving { prove::both_nodes(setup, options) } else { Ok(code) }
}

fn resume_drained(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let (status, _) = ClusterStatus::quick_look(&setup.answers, &setup.connect(false)?, None);
    let drained = status.view.iter().flat_map(|view| &view.nodes).find(|node| node.standby);
    drained.map_or(Ok(exit::DONE), |it| node::run(setup, &it.name, NodeOperation::Resume, options))
}

/// Runs the step `watchdog` on one node that still needs it, between its drain and its resume.
fn test_a_watchdog(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let (answers, names) = (&setup.answers, setup.answers.names());
    let Some(device) = answers.fencing.method.watchdog() else { return Ok(exit::DONE) };
    let runner = Runner::begin(setup, "witness add", options)?;
    let (session, _) = runner.survey()?;
    let (status, tests) = ClusterStatus::quick_look(answers, &session.pair, Some(&WatchdogReset::read(device)));
    let in_standby =
        |at: At| status.view.as_ref().and_then(|view| view.node(names[at])).is_some_and(|node| node.standby);
    let open = At::BOTH.into_iter().filter(|at| !WatchdogReset::is_done(device, &tests[*at].text()));
    let Some(at) = open.min_by_key(|at| (!in_standby(*at), status.losses[*at].taken_over.len())) else {
        return Ok(exit::DONE);
    };
    if in_standby(at.peer()) {
        drop((session, runner));
        let code = resume_drained(setup, options)?;
        return if code == exit::DONE { test_a_watchdog(setup, options) } else { Ok(code) };
    }
    let status = ClusterStatus::look(answers, &session.pair);
    let load = |file: &str| Operation::load(setup, &node::prepare(setup, &status, at, NodeOperation::Reboot, file)?.0);
    let (mut turn, resume) = (load("node-drain")?, load("node-resume")?);
    let mut step = runner.install_plan(&session)?.0.step("watchdog").context("there is no step watchdog")?.clone();
    for action in &mut step.actions {
        action.instances[at.peer()] = None;
        if let Some(Action::WatchdogReset(reset)) = &mut action.instances[at] {
            reset.drained = true;
        }
    }
    // Events tell steps apart by their ids.
    let renamed = resume.plan.steps.into_iter().map(|mut it| {
        "resume".clone_into(&mut it.step.id);
        it
    });
    turn.plan.steps.extend([step].into_iter().chain(renamed));
    runner.execute(&session, Operation::new(turn.plan, Some(format!("The watchdog of {} resets it.", names[at]))))
}
