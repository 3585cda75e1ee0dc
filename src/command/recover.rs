//! `hapair recover`: the repairs that need a person's decision.
//!
//! It does without the survey of an install, which needs both nodes and would hang on a frozen mirror.

mod alone;
mod split_brain;

use std::time::Instant;

use anyhow::Result;

use super::install::Outcome;
use super::{consent, say};
use crate::answers::Answers;
use crate::exit::{self, WrongUsage};
use crate::judge::status::Standing;
use crate::node::{At, Pair};
use crate::plan::{Plan, PlannedStep};
use crate::run::cancel::Cancel;
use crate::run::engine::Engine;
use crate::run::failure::{Failure, refused, unreachable};
use crate::run::lock;
use crate::run::log::Log;
use crate::run::record::{self, Claim, Install, NodeRecord};
use crate::run::setup::Setup;
use crate::screen::report;

const UNCHANGED: &str = "nothing was changed";

/// What to recover from, with the names as they were typed.
#[derive(Debug, Clone)]
pub enum Request {
    /// One node is gone.
    Alone {
        /// The other one.
        survivor: String,
    },
    /// Both nodes have written.
    SplitBrain {
        /// The VM whose mirror is meant; `None` for all.
        vm: Option<String>,
        /// The node whose data stays.
        keep: String,
    },
}

/// What to do, and how to show it.
pub struct Options<'a> {
    /// What to do.
    pub request: Request,
    /// The name that confirms it.
    pub confirm: Option<String>,
    /// Output format.
    pub format: report::Format,
    /// Ctrl-C.
    pub cancel: &'a Cancel,
    /// The command that continues an interrupted run.
    pub resume: String,
}

/// A recovery that is possible now.
#[derive(Debug, Default)]
struct Proposal {
    /// What the user has to know before confirming.
    preview: Vec<String>,
    steps: Vec<PlannedStep>,
    summary: Vec<String>,
    /// Some VMs stay off.
    partial: bool,
}

/// Runs it, and returns the exit code.
///
/// # Errors
/// An unknown name (2), a state in which it is not safe (4), a needed node that does not answer (5), a held lock (7).
pub fn run(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    run_on(setup, options, || setup.connect_even_one())
}

fn run_on(setup: &Setup, options: &Options<'_>, connect: impl FnOnce() -> Result<Pair>) -> Result<u8> {
    let answers = &setup.answers;
    let (command, at, gone) = match &options.request {
        Request::Alone { survivor } => {
            let at = node_named(answers, survivor)?;
            ("recover alone", at, Some(at.peer()))
        }
        Request::SplitBrain { vm, keep } => {
            split_brain::check_vm(answers, vm.as_deref())?;
            ("recover split-brain", node_named(answers, keep)?, None)
        }
    };
    let log = Log::begin(setup, command)?;
    let pair = connect()?;
    let install = identify(setup, &pair, gone, options.cancel)?;
    let propose = || {
        let standing = Standing::look(answers, &pair);
        require_control(&standing, answers, gone)?;
        match &options.request {
            Request::Alone { .. } => alone::propose(answers, &standing, pair.at(at), at),
            Request::SplitBrain { vm, .. } => split_brain::propose(answers, &standing, vm.as_deref(), at),
        }
    };
    let mut proposal = propose()?;
    say(&proposal.preview.join("\n"));
    if !confirmed(answers, gone, options.confirm.as_deref())? {
        return Ok(exit::USAGE);
    }
    if options.confirm.is_none() {
        // The prompt may have been open for a long time. What has not been shown is not confirmed.
        let shown = proposal.steps;
        proposal = propose()?;
        if !proposal.steps.iter().map(|step| &step.step.id).eq(shown.iter().map(|step| &step.step.id)) {
            return Err(refused(None, "the mirrors have changed meanwhile".to_owned(), "run the command again").into());
        }
    }
    let plan = Plan { steps: proposal.steps, hash: jiff::Timestamp::now().as_millisecond().to_string() };
    log.show_on(report::choose_here(options.format));
    log.say(&setup.started(command, &plan, |_| true))?;
    log.keep_note(proposal.preview.join("\n"))?;
    let began = Instant::now();
    let claim = Claim::new(&pair, answers, &install, install.owner(&setup.state), &lock::who(command)).without(gone);
    let take = || claim.take();
    let mut engine = Engine::new(&pair, log.sink(), options.cancel, options.resume.clone());
    engine.before_change = Some(&take);
    let ended = claim.during(options.cancel, || engine.run(&plan, None))?;
    let code = Outcome::report(&log, began, ended, |_| proposal.summary)?.code;
    Ok(if code == exit::DONE && proposal.partial { exit::STEP_FAILED } else { code })
}

fn node_named(answers: &Answers, name: &str) -> Result<At, WrongUsage> {
    let names = answers.names();
    let found = At::BOTH.into_iter().find(|at| names[*at] == name);
    found.ok_or_else(|| WrongUsage(format!("there is no node {name} in the answers, only {}", names.join(" and "))))
}

/// Makes sure that the nodes belong to this pair, and that no other run is at work on them.
fn identify(setup: &Setup, pair: &Pair, gone: Option<At>, cancel: &Cancel) -> Result<Install> {
    let resource = &setup.answers.storage.resource;
    let [first, second] = At::both(|at| {
        if gone == Some(at) {
            return Ok(NodeRecord::default());
        }
        let output = pair.at(at).exec(&record::read(resource));
        output.map(|output| record::parse(&output)).map_err(|lost| unreachable(&pair.at(at).name, &lost))
    });
    let records = [first?, second?];
    let (install, _) = Install::settle(&setup.state, &setup.answers, &records)?;
    record::over(pair, resource, &records, cancel, &|text| {
        say(&text);
        Ok(())
    })?;
    Ok(install)
}

/// Both recoveries leave it to the cluster to stop and start VMs.
fn require_control(standing: &Standing, answers: &Answers, gone: Option<At>) -> Result<(), Failure> {
    for at in At::BOTH.into_iter().filter(|at| gone != Some(*at)) {
        let name = answers.names()[at];
        standing.nodes[at].as_ref().map_err(|lost| unreachable(name, lost))?;
        let view = standing.view.as_ref();
        if view.is_some_and(|view| view.maintenance || view.node(name).is_some_and(|node| node.maintenance)) {
            let what = "in maintenance mode the cluster neither stops nor starts VMs".to_owned();
            return Err(refused(Some(name), what, "end it first: `hapair status` shows the command"));
        }
    }
    Ok(())
}

fn confirmed(answers: &Answers, gone: Option<At>, confirm: Option<&str>) -> Result<bool> {
    let Some(gone) = gone else {
        return consent::given(&answers.cluster, confirm, "Type the cluster's name to continue", UNCHANGED);
    };
    let question = "Type the name of the node that you have seen switched off";
    consent::by_name("the node that is gone", answers.names()[gone], confirm, question, UNCHANGED)
}

#[cfg(test)]
mod tests;
