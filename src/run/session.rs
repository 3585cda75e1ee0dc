//! What a command knows about a pair: the survey of the nodes, and what earlier runs have recorded about them.
//!
//! Read-only commands and runs that make changes evaluate the same information, so a run does what the read-only
//! commands predict.

use std::sync::Arc;

use anyhow::Result;

use crate::exit;
use crate::features::backup::protocol::Job;
use crate::node::{At, Pair};
use crate::pair::facts::Depth;
use crate::pair::unfinished::CATCH_UP;
use crate::plan::action::JournalFacts;
use crate::plan::secrets::Secrets;
use crate::plan::{Plan, PlannedAction};
use crate::run::cancel::Cancel;
use crate::run::continuation;
use crate::run::engine::{EvaluatedAction, QueryResults, evaluate, query};
use crate::run::failure::{Failure, unanswered, unreachable};
use crate::run::journal::{self, Journal, Line};
use crate::run::lock;
use crate::run::log::Log;
use crate::run::record::{self, Claim, Install, NodeRecord};
use crate::run::setup::{Setup, Survey};

/// Which nodes must answer.
#[derive(Debug, Clone, Copy)]
pub enum RequiredNodes {
    /// Both nodes. The string is the reason, for the error message.
    Both(&'static str),
    /// Every node that the connections don't mark as absent. The string is the reason, for the error message.
    Present(&'static str),
    /// At least one node.
    Either,
    /// Only this node. The peer is neither identified nor locked.
    Only(At),
}

/// One command working on one pair. `S` is `()` for a session without a survey: see [`Session::live`].
pub struct Session<'a, S = Survey> {
    /// Answers, steps and templates.
    pub setup: &'a Setup,
    /// Connections to the nodes.
    pub pair: Pair,
    /// The survey of the nodes.
    pub survey: S,
    /// The node that the session works without.
    pub absent: Option<At>,
    /// The install's identity, and what the install created.
    pub install: Install,
    /// What actions may know about the install, with the reboots that are still pending.
    pub memory: JournalFacts,
    /// Whether a node had a lock, possibly from a run that died long ago.
    pub was_locked: bool,
    /// The node that changed the pair while its peer was down. Set until the peer has caught up.
    pub ahead: Option<At>,
    restoring: Vec<String>,
}

impl<'a> Session<'a> {
    /// Opens a session for a read-only command, which saves nothing and waits for nothing. `depth` lets a command that
    /// only compares the nodes with the plan use a smaller survey.
    ///
    /// # Errors
    /// A [`Failure`] if a node can't be reached (exit code 5), or its release is not supported (4).
    pub fn for_query(setup: &'a Setup, pair: Pair, depth: Depth) -> Result<Self> {
        let survey = setup.survey(&pair, depth)?;
        Self::surveyed(setup, pair, survey)
    }

    /// Like [`Session::for_query`], when the nodes have already been surveyed.
    pub fn surveyed(setup: &'a Setup, pair: Pair, survey: Survey) -> Result<Self> {
        let install = Install::load_read_only(&setup.state, &setup.answers, &survey.records)?;
        let lines = Journal::read(&setup.state, &setup.answers.cluster)?;
        Ok(Self::from_parts(setup, pair, survey, install, &lines))
    }

    /// Opens a session for a run that may change something and holds the state folder's lock. Refuses the nodes of
    /// another pair, and waits for the leftover commands of an earlier run before it evaluates the nodes. `lines` are
    /// the journal's lines. The second value contains notes about the install.
    ///
    /// # Errors
    /// A [`Failure`] if a node can't be reached (exit code 5), belongs to another pair (4) or is locked by another run
    /// (7), or on Ctrl-C (130).
    pub fn for_change(
        setup: &'a Setup,
        pair: Pair,
        depth: Depth,
        lines: &[Line],
        cancel: &Cancel,
        tell: &dyn Fn(String) -> Result<()>,
    ) -> Result<(Self, Vec<String>)> {
        let mut survey = setup.survey(&pair, depth)?;
        // Nodes that have lost only their records still have the pair's configuration.
        let has_config = setup.config.as_ref().is_some_and(|config| config.head().is_some());
        if !has_config && survey.records.iter().all(|record| record.belongs.is_none() && record.newer.is_none()) {
            Install::renew(&setup.state)?;
        }
        let (install, notes) = Install::load_or_create(&setup.state, &setup.answers, &survey.records)?;
        if record::wait_for_previous_run(&pair, &setup.answers.storage.resource, &survey.records, cancel, tell)? {
            // The earlier run's commands may have changed the nodes since the survey.
            survey = setup.survey(&pair, depth)?;
        }
        let session = Self::from_parts(setup, pair, survey, install, lines);
        if let Some(at) = setup.local()
            && continuation::remove_unit(session.pair.at(at))?
        {
            tell(format!("{} of an earlier run was removed: its reboot never happened", continuation::UNIT))?;
        }
        Ok((session, notes))
    }

    fn from_parts(setup: &'a Setup, pair: Pair, survey: Survey, install: Install, lines: &[Line]) -> Self {
        let memory = JournalFacts { rebooted: journal::pending_reboots(lines, &setup.names()), ..install.memory() };
        let (was_locked, restoring) = (is_locked(&survey.records), restoring(&survey.records));
        let (absent, ahead) = (pair.absent(), ahead(&survey.records));
        Self { setup, pair, survey, absent, install, memory, was_locked, ahead, restoring }
    }

    /// Refuses nodes whose agent and scripts are not those of this release. The install's plan is made for this release's files, so
    /// a part of that plan must not run among older ones.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 4.
    pub fn refuse_other_release(&self) -> Result<(), Failure> {
        let own = env!("CARGO_PKG_VERSION");
        let differs = |at: &At| self.survey.records[*at].release.as_ref().is_some_and(|release| release != own);
        let Some(at) = At::BOTH.into_iter().find(differs) else { return Ok(()) };
        let what = format!("this release of hapair ({own}) has not finished an install on the node");
        let next = "run `hapair install` with the newest release that has worked on this pair; no guest is restarted";
        Err(Failure::new(exit::PREFLIGHT, Some(&self.pair.at(at).name), what, next))
    }

    /// The plan to compare with the nodes. Contains the pair's keys, or placeholders for keys that don't exist yet.
    ///
    /// # Errors
    /// As [`Setup::plan`].
    pub fn plan(&self) -> Result<Plan> {
        let secrets = if self.survey.records.iter().any(|record| record.belongs.is_some()) {
            self.setup.keys_to_compare(&self.pair, &self.survey.platform)?
        } else {
            // Fresh machines have no keys to query.
            self.setup.keys()?.unwrap_or_else(Secrets::placeholders)
        };
        self.setup.plan(&self.survey.platform, &self.survey.found, &secrets)
    }
}

impl<'a> Session<'a, ()> {
    /// Opens a session for work on a running pair. Skips the install survey, which needs both nodes and would hang on a
    /// frozen mirror. Refuses the nodes of another pair. Pass `cancel` for a run that changes something; the session
    /// then waits as [`Session::for_change`] does.
    ///
    /// # Errors
    /// As [`Session::for_change`].
    pub fn live(
        setup: &'a Setup,
        mut pair: Pair,
        needs: RequiredNodes,
        cancel: Option<&Cancel>,
        tell: &dyn Fn(String) -> Result<()>,
    ) -> Result<Self> {
        let (answers, resource) = (&setup.answers, &setup.answers.storage.resource);
        let mut absent = match needs {
            RequiredNodes::Both(why) => setup.require_pair(why).map(|()| None)?,
            RequiredNodes::Only(at) => setup.require_pair("this is for a pair").map(|()| Some(at.peer()))?,
            RequiredNodes::Present(_) | RequiredNodes::Either => pair.absent(),
        };
        let replies = At::both(|at| (absent != Some(at)).then(|| pair.at(at).exec(&record::read(resource))));
        let mut records: [NodeRecord; 2] = Default::default();
        for (at, reply) in At::BOTH.into_iter().zip(replies) {
            match (reply, needs) {
                (None, _) => {}
                (Some(Ok(output)), _) => {
                    records[at] = record::parse(&output);
                    records[at].refuse_unfit_answers(answers, at)?;
                }
                (Some(Err(lost)), RequiredNodes::Either) if lost.is_absence() && absent.is_none() => {
                    tell(format!("warning: {}: {lost}", pair.at(at).name))?;
                    // Each further attempt would wait for the timeout again.
                    pair.0[at].transport = Arc::new(lost);
                    absent = Some(at);
                }
                (Some(Err(lost)), _) => {
                    let mut failure = unreachable(&pair.at(at).name, &lost);
                    if let RequiredNodes::Both(why) | RequiredNodes::Present(why) = needs {
                        failure.what.push_str(&format!("\n  {why}; nothing was changed"));
                    }
                    return Err(failure.into());
                }
            }
        }
        let install = if let Some(cancel) = cancel {
            let (install, _) = Install::load_or_create(&setup.state, answers, &records)?;
            record::wait_for_previous_run(&pair, resource, &records, cancel, tell)?;
            install
        } else {
            Install::verified(&setup.state, answers, &records)?
        };
        let (was_locked, ahead, restoring) = (is_locked(&records), ahead(&records), restoring(&records));
        Ok(Self { setup, pair, survey: (), memory: install.memory(), install, absent, was_locked, ahead, restoring })
    }
}

impl<S> Session<'_, S> {
    /// The claim that locks both nodes for a run before its first change.
    pub fn claim(&self, log: &Log) -> Claim {
        // A run that works alongside the holder of the state folder needs a different owner id.
        let place = if log.has_journal() { self.setup.state.clone() } else { self.setup.state.join("beside") };
        let owner = self.install.owner(&place);
        let mut claim =
            Claim::new(&self.pair, &self.setup.answers, &self.install, owner, &lock::describe_owner(&log.command));
        claim.doing = log.activity();
        claim.without(self.absent)
    }

    /// The node that is down, and that will have to catch up on this session's changes.
    pub fn lost(&self) -> Option<At> {
        self.pair.absent().filter(|_| !self.setup.answers.is_single())
    }

    /// Refuses a change on both nodes while one of them has not applied the earlier changes, since their order matters.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 7.
    pub fn refuse_behind(&self) -> Result<(), Failure> {
        let Some(behind) = self.ahead.map(At::peer).filter(|at| self.absent != Some(*at)) else { return Ok(()) };
        let what = "it has not yet caught up on what was changed while it was down".to_owned();
        let next = "it does so by itself soon after it has joined the cluster; to do it now: hapair install";
        Err(Failure::new(exit::LOCKED, Some(&self.pair.at(behind).name), what, next))
    }

    /// Refuses work on the disks of a VM that a restore is writing.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 7.
    pub fn refuse_restoring(&self, vm: &str) -> Result<(), Failure> {
        if self.restoring.iter().any(|name| name == vm) {
            return Err(Failure::new(
                exit::LOCKED,
                None,
                format!("a restore is writing the disks of {vm}"),
                "wait for it",
            ));
        }
        Ok(())
    }

    /// Refuses a change to a VM's volumes while a backup job may be reading them.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 7 if a job for the VM is running on a node.
    pub fn refuse_during_job(&self, vm: &str) -> Result<(), Failure> {
        for node in At::BOTH.map(|at| self.pair.at(at)) {
            let job = node.exec(&Job::read(vm)).ok().and_then(|output| Job::parse(&output.text()));
            if let Some(Job { kind, .. }) = job.filter(|job| job.runs(&job.kind)) {
                let what = format!("a {kind} of {vm} is running");
                return Err(Failure::new(exit::LOCKED, Some(&node.name), what, "wait for it"));
            }
        }
        Ok(())
    }

    /// Queries both nodes in parallel, and evaluates all actions of a plan.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 5 when a node can't be queried.
    pub fn evaluate<'p>(&self, plan: &'p Plan) -> Result<Vec<EvaluatedAction<'p>>, Failure> {
        evaluate(&self.pair, &plan.steps, &self.memory)
    }

    /// Queries both nodes at once for everything that the actions need to know.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 5 when a node can't be queried.
    pub fn query(&self, actions: &[&PlannedAction]) -> Result<QueryResults, Failure> {
        query(&self.pair, actions).map_err(unanswered(&self.pair))
    }
}

fn is_locked(records: &[NodeRecord; 2]) -> bool {
    records.iter().any(|record| record.held.is_some())
}

fn ahead(records: &[NodeRecord; 2]) -> Option<At> {
    At::BOTH.into_iter().find(|at| records[*at].unfinished.contains_key(CATCH_UP))
}

fn restoring(records: &[NodeRecord; 2]) -> Vec<String> {
    records.iter().flat_map(|record| record.restoring.iter().cloned()).collect()
}
