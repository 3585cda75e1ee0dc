//! `hapair recover`: the repairs that need a person's decision.

mod alone;
pub mod dismiss;
pub mod retry;
pub(crate) mod split_brain;

use std::cell::RefCell;

use anyhow::Result;

use super::operation::{Connect, Consent, Operation, Options, Runner, node_named};
use crate::answers::Answers;
use crate::diagnosis::status::ClusterStatus;
use crate::exit;
use crate::node::At;
use crate::pair::unfinished::KEYS;
use crate::plan::operation::run_id;
use crate::plan::{Plan, PlannedStep};
use crate::run::failure::{Failure, refused, unreachable};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// Recoveries that can lose data.
#[derive(Debug, clap::Subcommand)]
pub enum Request {
    /// Run the VMs on one node while the other is gone
    ///
    /// For a node that has booted and waits for a peer that won't come back soon. Also for a peer that is off but could
    /// not be fenced, for example because its BMC has no power. First make sure that the peer is powered off. The command
    /// refuses to run if the peer responds, and never uses a copy that is known to be out of date.
    Alone {
        /// The node that has survived
        node: String,
        /// Confirm without a prompt: the name of the node that is gone
        #[arg(long, value_name = "NAME")]
        confirm: Option<String>,
    },
    /// End a split brain by discarding one node's writes
    ///
    /// First shows how much each node has written, and asks for confirmation. With a mirror for each VM, the discarded copy stays as a
    /// snapshot.
    SplitBrain {
        /// Only the mirror of this VM [default: every mirror with a split brain]
        vm: Option<String>,
        /// The node whose data is kept
        #[arg(long, value_name = "NODE")]
        keep: String,
        /// Confirm without a prompt: the name of the cluster
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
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
pub fn run(setup: &Setup, request: &Request, options: &Options<'_>) -> Result<u8> {
    run_on(setup, request, options, &Setup::connect_available)
}

fn run_on(setup: &Setup, request: &Request, options: &Options<'_>, connect: Connect<'_>) -> Result<u8> {
    let answers = &setup.answers;
    let (command, at, needs) = match request {
        Request::Alone { node, .. } => {
            let at = node_named(answers, node)?;
            ("recover alone", at, RequiredNodes::Only(at))
        }
        Request::SplitBrain { vm, keep, .. } => {
            split_brain::check_vm(answers, vm.as_deref())?;
            (
                "recover split-brain",
                node_named(answers, keep)?,
                RequiredNodes::Both("a split brain is resolved on both nodes"),
            )
        }
    };
    let runner = Runner::begin(setup, command, options)?;
    let session = runner.live(connect, needs)?;
    let (pair, gone) = (&session.pair, session.absent);
    let propose = || {
        let status = match request {
            Request::Alone { .. } => ClusterStatus::of_cluster_and_mirrors(answers, pair),
            Request::SplitBrain { .. } => ClusterStatus::query(answers, pair),
        };
        require_control(&status, answers, gone)?;
        match request {
            Request::Alone { .. } => alone::propose(answers, &status, pair.at(at), at),
            Request::SplitBrain { vm, .. } => split_brain::propose(answers, &status, vm.as_deref(), at),
        }
    };
    let proposal = RefCell::new(propose()?);
    let plan = || Plan { steps: proposal.borrow().steps.clone(), hash: run_id() };
    let mut consent = Consent::cluster(setup, "");
    if let Some(gone) = gone {
        (consent.name, consent.whose) = (answers.names()[gone], "the node that is gone");
        consent.question = "Type the name of the node that you have seen switched off".to_owned();
    }
    consent.replan = Some(Box::new(|| {
        let (shown, now) = (proposal.replace(propose()?), plan());
        // What has not been shown is not confirmed.
        if !now.steps.iter().map(|step| &step.step.id).eq(shown.steps.iter().map(|step| &step.step.id)) {
            return Err(refused(None, "the mirrors have changed meanwhile".to_owned(), "run the command again").into());
        }
        Ok(now)
    }));
    let operation = Operation {
        sequential: true,
        // VMs are off until the recovery is done.
        locks_first: true,
        preview: Some(proposal.borrow().preview.join("\n")),
        consent: Some(consent),
        summary: Box::new(|_| Ok(proposal.borrow().summary.clone())),
        ..Operation::new(plan(), None)
    };
    let code = runner.execute(&session, operation)?;
    let partial = proposal.borrow().partial && !options.dry_run;
    Ok(if code == exit::DONE && partial { exit::STEP_FAILED } else { code })
}

/// Both recoveries leave it to the cluster to stop and start VMs.
fn require_control(status: &ClusterStatus, answers: &Answers, gone: Option<At>) -> Result<(), Failure> {
    for at in At::BOTH.into_iter().filter(|at| gone != Some(*at)) {
        let name = answers.names()[at];
        status.nodes[at].as_ref().map_err(|lost| unreachable(name, lost))?;
        let view = status.view.as_ref();
        // `recover alone` ends the maintenance mode of a key rotation itself.
        let is_ours = gone.is_some() && status.nodes[at].as_ref().is_ok_and(|node| node.notes.contains_key(KEYS));
        if view.is_some_and(|view| view.maintenance && !is_ours || view.node(name).is_some_and(|node| node.maintenance))
        {
            let what = "in maintenance mode the cluster neither stops nor starts VMs".to_owned();
            return Err(refused(Some(name), what, "end it first: `hapair status` shows the command"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
