//! Undoes what a part did, and waits until the pair is healthy again.

use super::super::order::DrillCommand;
use super::super::watch::PairSnapshot;
use super::{Drill, RECOVERY_TIMEOUT, Stop};
use crate::diagnosis::status::problem::{Kind, Problem, Property};
use crate::node::{At, Cmd};
use crate::run::failure::{Failure, failed};
use crate::run::outcome::Part;

/// Seconds for which a pair has to be healthy before it counts as such.
const STEADY: f64 = 4.0;
/// Seconds for which failed attempts to undo something are repeated.
const RETRY_SECONDS: f64 = 900.0;
/// Seconds for which DRBD's fencing constraint may remain after both sides have recovered, since a handler removes it.
const HANDLER: f64 = 30.0;

impl Drill<'_> {
    /// Waits until the pair is healthy and, if `serving` is set, the service runs. Both must be observed after `since`.
    /// Clears entries that only record a past failure.
    pub(super) fn healthy(&self, part: Part, since: f64, serving: bool) -> Result<PairSnapshot, Stop> {
        let mut cleaned = f64::NEG_INFINITY;
        let mut left: Option<f64> = None;
        let healthy = self.wait(part.id(), "the pair to be healthy", RECOVERY_TIMEOUT, |now| {
            let fresh = now.heard.iter().all(|heard| heard.is_some_and(|at| at > since));
            let steady = now.healthy_since.is_some_and(|at| now.at - at.max(since) >= STEADY);
            if fresh && steady && (now.serves() || !serving) {
                return Some(now.clone());
            }
            let problems: &[Problem] = now.status.as_ref().map_or(&[], |status| &status.problems);
            // When the cluster forgets a failure, it also restarts a resource that it had given up on, such as a
            // fencing device.
            let past = |kind: Kind| kind.has(Property::History) || kind == Kind::ResourceDown;
            let memories = problems.iter().any(|problem| problem.kind.has(Property::History))
                && problems.iter().all(|problem| past(problem.kind));
            if fresh && memories && now.at - cleaned > 20.0 {
                cleaned = now.at;
                self.clear_failures(problems);
            }
            if !now.has(Kind::DrbdFenceLeft) {
                left = None;
            } else if fresh && now.at - *left.get_or_insert(now.at) > HANDLER {
                left = None;
                self.lift_fence_constraints(problems);
            }
            None
        })?;
        healthy.ok_or_else(|| self.not_healthy(part).into())
    }

    /// Makes the cluster forget failures that are over. Errors don't matter: the caller checks the result in any case.
    fn clear_failures(&self, problems: &[Problem]) {
        let mut orders = vec![vec!["crm_resource", "--cleanup"]];
        for problem in problems.iter().filter(|problem| problem.kind == Kind::FencingFailed) {
            orders.extend(problem.node.as_deref().map(|node| vec!["stonith_admin", "--cleanup", "--history", node]));
        }
        for words in orders {
            let _ = self.run(&DrillCommand::new(At::First, words.join(" "), Cmd::write(words)));
        }
    }

    /// Removes a constraint of DRBD's fence handler that is not needed any more. DRBD itself removes the constraint
    /// only after a resynchronisation, and a link that came back before anything was written needs no
    /// resynchronisation.
    fn lift_fence_constraints(&self, problems: &[Problem]) {
        let left = problems.iter().filter(|problem| problem.kind == Kind::DrbdFenceLeft);
        for remedy in left.flat_map(|problem| &problem.remedies) {
            let order =
                DrillCommand::new(At::First, remedy.command.clone(), Cmd::write_sh(&remedy.command, [] as [&str; 0]));
            let _ = self.run(&order);
        }
    }

    /// Undoes whatever the part did, and waits until the pair is healthy again. Returns the time at which the pair
    /// became healthy.
    pub(super) fn recover(&self, part: Part, serving: bool) -> Result<f64, Stop> {
        let began = self.watch.time();
        let mut linked = part.cuts_links() && self.restore_links().is_ok();
        // A booting node can't be reached yet. After a boot, only the state stored in the cluster is left to undo.
        let both = |now: &PairSnapshot| (now.answers == [true; 2]).then_some(());
        loop {
            if self.wait(part.id(), "both nodes to answer", RECOVERY_TIMEOUT, both)?.is_none() {
                return Err(self.not_healthy(part).into());
            }
            let links = if linked { Ok(()) } else { self.restore_links() };
            linked = links.is_ok();
            match self.restore_rest(links) {
                // A node that has just booted may still be fenced now, so try again.
                Err(Stop::Failed(failure)) if self.watch.time() - began < RETRY_SECONDS => {
                    self.note(format!(
                        "will be tried again: {}",
                        failure.to_string().lines().next().unwrap_or_default()
                    ))?;
                    let now = self.watch.time();
                    self.wait(part.id(), "the next attempt", 60.0, |seen| (seen.at - now > 5.0).then_some(()))?;
                }
                other => {
                    other?;
                    break;
                }
            }
        }
        // Observations from before this moment show the pair as it was before the repair.
        let now = self.healthy(part, self.watch.time(), serving)?;
        Ok(now.healthy_since.unwrap_or(now.at))
    }

    /// Restores the links and the BMC connections without waiting for both nodes to respond, because the nodes' own
    /// timeouts are running.
    fn restore_links(&self) -> Result<(), Stop> {
        self.run_all(self.plug_in(), &self.scenario(At::First, &[]).links())
    }

    /// Undoes whatever else a part may have left.
    fn restore_rest(&self, links: Result<(), Stop>) -> Result<(), Stop> {
        self.run_all(links, &self.scenario(At::First, &[]).undo_commands())
    }

    /// Runs all these commands, even if an earlier one fails, and returns the first failure. `first` is the result of
    /// the preceding work.
    fn run_all(&self, mut first: Result<(), Stop>, orders: &[DrillCommand]) -> Result<(), Stop> {
        for order in orders {
            let done = self.run(order);
            if first.is_ok() {
                first = done;
            }
        }
        first
    }

    /// Undoes what can be undone when a drill ends early, for example after Ctrl-C. The error reports what could not be
    /// undone.
    pub fn clean_up(&self) -> Result<(), Stop> {
        let taken = self.restore_rest(self.restore_links());
        let removed = self.remove_guest();
        taken.and(removed)
    }

    pub(super) fn not_healthy(&self, part: Part) -> Failure {
        let now = self.watch.now();
        let what = format!("the pair has not become healthy again: {}", now.problems().join("; "));
        let advice = now.status.map(|status| remedies(&status.problems)).unwrap_or_default();
        let next = format!("`hapair status` explains how to repair it: {advice}");
        Failure { step: Some(part.id().to_owned()), ..failed(None, what, &next) }
    }
}

/// The commands that remedy these problems, each with its node.
pub fn remedies(problems: &[Problem]) -> String {
    let all = problems.iter().flat_map(|problem| &problem.remedies);
    all.map(|remedy| format!("on {}: {}", remedy.on, remedy.command)).collect::<Vec<_>>().join("; ")
}
