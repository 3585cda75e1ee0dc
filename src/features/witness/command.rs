//! `hapair witness add` and `remove`. The install does the work; this module orders the steps so that no VM stops and
//! no node is ever without fencing.

pub mod image;

use std::collections::BTreeSet;

use anyhow::{Context as _, Result};

use crate::answers::fencing::levels;
use crate::answers::load::Secrets;
use crate::answers::{Encryption, Fix, Witness, edit};
use crate::command::node;
use crate::command::node::NodeOperation;
use crate::command::operation::sequence::{Sequence, Turns};
use crate::command::operation::{Operation, Options, Runner};
use crate::command::{install, print_message, prove};
use crate::diagnosis::status::{ClusterStatus, proof};
use crate::exit::{self, WrongUsage};
use crate::node::{Cmd, host_key};
use crate::pair::fencing::object;
use crate::pair::fencing::sbd::SOFTDOG;
use crate::plan::action::Action;
use crate::plan::action::watchdog_reset::WatchdogReset;
use crate::run::config::Source;
use crate::run::failure::{refused, unanswered, unreachable};
use crate::run::session::RequiredNodes;
use crate::run::setup::{GlobalOptions, Purpose, Setup};
use crate::run::state;

const BOTH: RequiredNodes = RequiredNodes::Both("the votes are changed only while both nodes are up");

/// The machine that is to be the witness.
#[derive(Debug, Clone, clap::Args)]
pub struct NewWitness {
    /// How to log in to the witness: USER@HOST[:PORT], or `local` [default: `witness` in the answers]
    #[arg(value_name = "LOGIN")]
    login: Option<String>,
    /// Fingerprint of the witness's SSH host key, if the key is not known yet
    #[arg(long, value_name = "SHA256:...")]
    host_key: Option<String>,
    /// Address at which the nodes reach the witness [default: the host of LOGIN]
    #[arg(long, value_name = "HOST")]
    address: Option<String>,
    /// The watchdog of both nodes [default: /dev/watchdog]
    #[arg(long, value_name = "DEVICE", conflicts_with = "vote_only")]
    watchdog: Option<String>,
    /// Leave the fencing as it is, and restart no node. If a node loses power together with its BMC, failover then
    /// still needs an administrator
    #[arg(long)]
    vote_only: bool,
}

impl NewWitness {
    /// Returns the answers text with this witness.
    fn apply(&self, text: &str) -> Result<String> {
        let old = edit::find(text, "witness").is_some();
        if !old && self.login.is_none() {
            return Err(WrongUsage("name the witness: hapair witness add USER@HOST".to_owned()).into());
        }
        // A new login replaces the whole section: the previous witness's host key and address don't apply.
        let text = if old && self.login.is_some() { edit::remove_key(text, "witness")? } else { text.to_owned() };
        let text = if self.vote_only { text } else { levels::with_watchdog(&text)? };
        let text = self.watchdog.iter().try_fold(text, |text, device| levels::with_device(&text, device))?;
        let values = [("ssh", &self.login), ("host_key", &self.host_key), ("address", &self.address)];
        let mut given = values.into_iter().filter_map(|(key, value)| Some((key, value.as_deref()?)));
        given.try_fold(text, |text, (key, value)| edit::set(&text, &format!("witness.{key}"), value))
    }
}

/// Adds the witness, and returns the exit code. The answers are read here, because they may be invalid until the
/// witness is added.
///
/// # Errors
/// Exit code 2 if no witness is named, 3 if the answers don't allow one, 4 if the machine is unsuitable, 5 if it does
/// not respond, 7 if the lock is held.
pub fn add(source: &Source, global_options: GlobalOptions, new: &NewWitness, options: &Options<'_>) -> Result<u8> {
    let mut setup =
        Setup::open_amended(source, global_options, Secrets::Resolve, Purpose::Follow, &|text| new.apply(text))?;
    setup.text()?;
    setup.measure()?;
    let Witness { ssh, host_key, .. } = setup.answers.witness.as_ref().context("the answers have no witness")?;
    // Don't log in to a witness that the pair already has: a node that continues this command after a hand-over has no
    // such login.
    let is_set_up = new.login.is_none()
        && setup.config()?.head().is_some_and(|head| head.document().settings().has_part("witness"));
    if let Some(target) = setup.target_of(ssh).filter(|_| !is_set_up) {
        state::make(&setup.state)?;
        host_key::ensure_known(&target, host_key.as_deref()).map_err(|lost| unreachable("the witness", &lost))?;
    }
    let found = setup.answers.fencing.method.watchdog().map(|_| survey(&setup, options)).transpose()?;
    let is_switching = found.is_some_and(|found| !found.has_its_fencing);
    if is_switching {
        require_watchdogs(&setup)?;
    }
    let switched = switching(&setup, is_switching)?;
    let code = Sequence::run(&setup, "witness add", &["witness", "add"], options, |options| {
        let step = |id: &str| install::Run {
            steps: Some(vec![id.to_owned()]),
            ..install::Run::whole("witness add", options.clone())
        };
        // The witness has no effect before the step `messaging`, so don't store the answers yet. They stay unchanged if
        // this machine is refused.
        let mut code = install::run(&setup, &install::Run { stores: false, ..step("witness") })?;
        if code == exit::DONE && is_switching && !options.dry_run {
            code = install::run(&setup, &step("messaging"))?;
            if code == exit::DONE {
                code = test_watchdogs(&setup, options)?;
            }
        }
        if code == exit::DONE && !options.dry_run { finish(&switched, "witness add", options) } else { Ok(code) }
    })?;
    if code == exit::DONE && options.dry_run {
        let more =
            if is_switching { " Each node would be drained and restarted twice, for the new fencing." } else { "" };
        print_message(&format!("Then Corosync would load a configuration with three votes, while the VMs run.{more}"));
    } else if code == exit::DONE {
        print_message(match setup.answers.fencing.method.watchdog() {
            Some(_) => "The witness has a vote. While it runs, the pair survives a node that loses its power.",
            None => "The witness has a vote.",
        });
    }
    Ok(code)
}

/// Removes the witness, and returns the exit code.
///
/// # Errors
/// Exit code 4 if the fencing method needs the witness, 5 if a node does not respond, 7 if the lock is held.
pub fn remove(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let mut without_watchdog = setup.edited(&levels::without_watchdog(setup.text()?)?, None)?;
    without_watchdog.measure()?;
    let setup = &without_watchdog;
    if setup.answers.fencing.method.watchdog().is_some() {
        let what = "the fencing method `watchdog` needs a witness".to_owned();
        let next = "choose another method in the answers first; or change the witness: hapair witness add USER@HOST";
        return Err(refused(None, what, next).into());
    }
    if setup.answers.encryption.as_ref().is_some_and(Encryption::uses_witness) {
        let what = "the nodes unlock their disks through the Tang server on the witness".to_owned();
        let next = "first set `encryption.tang` to another Tang server, or `encryption.unlock` to `tpm`, and run `hapair install`";
        return Err(refused(None, what, next).into());
    }
    let text = setup.text()?;
    let text = if setup.answers.witness.is_some() { edit::remove_key(text, "witness")? } else { text.to_owned() };
    let mut without = setup.edited(&text, None)?;
    without.measure()?;
    let found = survey(setup, options)?;
    if found.has_diskless_sbd && setup.answers.witness.is_none() {
        let what = "SBD still runs without a disk, and needs the witness until each node has been restarted".to_owned();
        return Err(refused(None, what, "put `witness` back into the answers, and run this again").into());
    }
    Sequence::run(setup, "witness remove", &["witness", "remove"], options, |options| {
        // SBD has to be stopped first, which takes a restart of each node.
        if found.has_diskless_sbd || found.is_proving {
            let code = finish(&switching(setup, true)?, "witness remove", options)?;
            if code != exit::DONE || options.dry_run {
                return Ok(code);
            }
        }
        finish(&without, "witness remove", options)
    })
}

/// Refuses a watchdog that a node lacks, or that is softdog without consent, before anything has changed.
fn require_watchdogs(setup: &Setup) -> Result<()> {
    let (answers, fencing) = (&setup.answers, &setup.answers.fencing);
    // The install loads the driver if the answers ask for that.
    let Some(device) = fencing.method.watchdog().filter(|_| !answers.fix.contains(&Fix::Watchdog)) else {
        return Ok(());
    };
    let script =
        format!("{SOFTDOG}\nif [ ! -c \"$1\" ]; then echo missing; elif softdog \"$1\"; then echo softdog; fi");
    let (read, pair) = (Cmd::read_sh(&script, [device]), setup.connect(false)?);
    for (name, found) in answers.names().into_iter().zip(pair.read_one([&read, &read]).map_err(unanswered(&pair))?) {
        let (what, next) = match found.line().as_str() {
            "missing" => {
                (format!("there is no watchdog {device}"), "load its driver, or name another one with --watchdog")
            }
            "softdog" if !fencing.accept_unsafe_softdog => (
                format!("the watchdog {device} is softdog, which does not reset a node whose kernel hangs"),
                "load the driver of the mainboard's watchdog, or of the BMC's (ipmi_watchdog)",
            ),
            _ => continue,
        };
        return Err(refused(Some(name), what, &format!("{next}; --vote-only adds the witness without it")).into());
    }
    Ok(())
}

/// Returns a copy of the setup. With `is_switching`, its install may replace the fencing and skips the proofs, which
/// follow later.
fn switching(setup: &Setup, is_switching: bool) -> Result<Setup> {
    let mut next = setup.edited(setup.text()?, None)?;
    next.measure()?;
    (next.answers.fencing.skip_proof, next.answers.fencing.replace) = (is_switching, is_switching);
    Ok(next)
}

struct FencingSurvey {
    /// Whether the cluster has exactly the fencing devices of the answers, and they are proved.
    has_its_fencing: bool,
    has_diskless_sbd: bool,
    is_proving: bool,
}

fn survey(setup: &Setup, options: &Options<'_>) -> Result<FencingSurvey> {
    let answers = &setup.answers;
    let looking = Options { dry_run: true, ..options.clone() };
    let session = Runner::begin(setup, "witness", &looking)?.live(&Setup::connect_available, BOTH)?;
    let status = ClusterStatus::query(answers, &session.pair);
    let Some((at, _)) = status.cluster() else {
        return Err(refused(None, "the cluster does not answer on either node".to_owned(), "hapair status").into());
    };
    let wanted: BTreeSet<String> = object::ids(&answers.fencing.method, answers.names()).into_iter().collect();
    let loaded = status.nodes[at].iter().flat_map(|node| &node.fencing_objects).map(|object| object.id.clone());
    // An interrupted run has left its proofs skipped.
    let is_proved = status.fencing.proved.iter().all(|it| it.state == proof::State::Proved);
    let is_proving = prove::is_begun(setup, &status);
    let mut sbds = status.nodes.iter().flatten().filter_map(|node| node.sbd.as_ref().ok());
    Ok(FencingSurvey {
        has_its_fencing: wanted == loaded.collect() && is_proved && !is_proving,
        is_proving,
        has_diskless_sbd: sbds.any(|sbd| sbd.running && sbd.disks.is_empty()),
    })
}

/// Runs the whole install, and then the proofs that the install has skipped, with one node drained at a time.
fn finish(setup: &Setup, command: &str, options: &Options<'_>) -> Result<u8> {
    let is_proving = setup.answers.fencing.skip_proof && !options.dry_run;
    let is_installed = is_proving && survey(setup, options)?.is_proving;
    let code =
        if is_installed { exit::DONE } else { install::run(setup, &install::Run::whole(command, options.clone()))? };
    if code == exit::DONE && is_proving { prove::both_nodes(setup, options) } else { Ok(code) }
}

/// Runs the step `watchdog` on each node that still needs it, between its drain and its resume.
fn test_watchdogs(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let (answers, names) = (&setup.answers, setup.answers.names());
    let Some(device) = answers.fencing.method.watchdog() else { return Ok(exit::DONE) };
    let runner = Runner::begin(setup, "witness add", options)?;
    let (session, _) = runner.survey()?;
    let step = runner.install_plan(&session)?.0.step("watchdog").context("there is no step watchdog")?.clone();
    let read = [WatchdogReset::read(device)];
    let tests = session.pair.read_both([&read, &read]).map_err(unanswered(&session.pair))?;
    let open = tests.map(|outputs| !WatchdogReset::is_done(device, &outputs[0].text()));
    let turns = Turns::new(setup, &ClusterStatus::query(answers, &session.pair), "watchdog", open, [false; 2]);
    drop((session, runner));
    turns.run(options, &|turn| {
        let at = turn.at;
        let load =
            |file: &str| Operation::load(setup, &node::prepare(setup, turn.status, at, NodeOperation::Reboot, file)?.0);
        let (mut plan, resume, mut step) = (load("node-drain")?.plan, load("node-resume")?.plan, step.clone());
        for action in &mut step.actions {
            action.instances[at.peer()] = None;
            if let Some(Action::WatchdogReset(reset)) = &mut action.instances[at] {
                reset.drained = true;
            }
        }
        // Rename the step, because events identify steps by their ids.
        let renamed = resume.steps.into_iter().map(|mut it| {
            "resume".clone_into(&mut it.step.id);
            it
        });
        plan.steps.extend([step].into_iter().chain(renamed));
        Ok(Operation::new(plan, Some(format!("The watchdog of {} resets it.", names[at]))))
    })
}
