//! Undoes what a part did, and waits until the pair is healthy again.

use super::super::order::Order;
use super::super::watch::Now;
use super::{Drill, HEALTHY, Stop};
use crate::judge::status::trouble::{Kind, Property, Trouble};
use crate::node::{At, Cmd};
use crate::run::failure::{Failure, failed};
use crate::run::outcome::Part;

/// Seconds for which a pair has to be healthy before it counts as such.
const STEADY: f64 = 4.0;
/// Seconds for which failed attempts to undo something are repeated.
const AGAIN: f64 = 900.0;
/// Seconds for which DRBD's fencing constraint may remain after both sides have recovered, since a handler removes it.
const HANDLER: f64 = 30.0;

impl Drill<'_> {
    /// Waits until the pair is healthy and, if `serving` is set, the service runs. Both must be observed after `since`.
    /// Clears entries that only record a past failure.
    ///
    /// # Errors
    /// When the pair does not become healthy in time, or on Ctrl-C.
    pub(super) fn healthy(&self, part: Part, since: f64, serving: bool) -> Result<Now, Stop> {
        let mut cleaned = f64::NEG_INFINITY;
        let mut left: Option<f64> = None;
        let healthy = self.wait(part.id(), "the pair to be healthy", HEALTHY, |now| {
            let fresh = now.heard.iter().all(|heard| heard.is_some_and(|at| at > since));
            let steady = now.healthy_since.is_some_and(|at| now.at - at.max(since) >= STEADY);
            if fresh && steady && (now.serves() || !serving) {
                return Some(now.clone());
            }
            let troubles: &[Trouble] = now.status.as_ref().map_or(&[], |status| &status.troubles);
            // When the cluster forgets a failure, it also restarts a resource that it had given up on, such as a
            // fencing device.
            let past = |kind: Kind| kind.has(Property::History) || kind == Kind::ResourceDown;
            let memories = troubles.iter().any(|trouble| trouble.kind.has(Property::History))
                && troubles.iter().all(|trouble| past(trouble.kind));
            if fresh && memories && now.at - cleaned > 20.0 {
                cleaned = now.at;
                self.forget(troubles);
            }
            if !now.has(Kind::DrbdFenceLeft) {
                left = None;
            } else if fresh && now.at - *left.get_or_insert(now.at) > HANDLER {
                left = None;
                self.lift(troubles);
            }
            None
        })?;
        healthy.ok_or_else(|| self.not_healthy(part).into())
    }

    /// Makes the cluster forget failures that are over. Errors don't matter: the caller checks the result in any case.
    fn forget(&self, troubles: &[Trouble]) {
        let mut orders = vec![vec!["crm_resource", "--cleanup"]];
        for trouble in troubles.iter().filter(|trouble| trouble.kind == Kind::FencingFailed) {
            orders.extend(trouble.node.as_deref().map(|node| vec!["stonith_admin", "--cleanup", "--history", node]));
        }
        for words in orders {
            let _ = self.run(&Order::new(At::First, words.join(" "), Cmd::write(words)));
        }
    }

    /// Removes a constraint of DRBD's fence handler that is not needed any more. DRBD itself removes the constraint
    /// only after a resynchronisation, and a link that came back before anything was written needs no
    /// resynchronisation.
    fn lift(&self, troubles: &[Trouble]) {
        let left = troubles.iter().filter(|trouble| trouble.kind == Kind::DrbdFenceLeft);
        for mend in left.flat_map(|trouble| &trouble.mend) {
            let order = Order::new(At::First, mend.command.clone(), Cmd::write_sh(&mend.command, [] as [&str; 0]));
            let _ = self.run(&order);
        }
    }

    /// Undoes whatever the part did, and waits until the pair is healthy again. Returns the time at which the pair
    /// became healthy.
    pub(super) fn mend(&self, part: Part, serving: bool) -> Result<f64, Stop> {
        let began = self.watch.time();
        let mut linked = part.cuts_links() && self.links_back().is_ok();
        // A booting node can't be reached yet. After a boot, only the state stored in the cluster is left to undo.
        let both = |now: &Now| (now.answers == [true; 2]).then_some(());
        loop {
            if self.wait(part.id(), "both nodes to answer", HEALTHY, both)?.is_none() {
                return Err(self.not_healthy(part).into());
            }
            let links = if linked { Ok(()) } else { self.links_back() };
            linked = links.is_ok();
            match self.rest_back(links) {
                // A node that has just booted may still be fenced now, so try again.
                Err(Stop::Failed(failure)) if self.watch.time() - began < AGAIN => {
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
    fn links_back(&self) -> Result<(), Stop> {
        self.all_of(self.plug_in(), &self.ground(At::First, &[]).links())
    }

    /// Undoes whatever else a part may have left.
    fn rest_back(&self, links: Result<(), Stop>) -> Result<(), Stop> {
        self.all_of(links, &self.ground(At::First, &[]).mend())
    }

    /// Runs all these commands, even if an earlier one fails, and returns the first failure. `first` is the result of
    /// the preceding work.
    fn all_of(&self, mut first: Result<(), Stop>, orders: &[Order]) -> Result<(), Stop> {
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
    pub fn leave(&self) -> Result<(), Stop> {
        let taken = self.rest_back(self.links_back());
        let removed = self.remove_guest();
        taken.and(removed)
    }

    pub(super) fn not_healthy(&self, part: Part) -> Failure {
        let now = self.watch.now();
        let what = format!("the pair has not become healthy again: {}", now.troubles().join("; "));
        let mends = now.status.map(|status| mends(&status.troubles)).unwrap_or_default();
        let next = format!("`hapair status` explains how to repair it: {mends}");
        Failure { step: Some(part.id().to_owned()), ..failed(None, what, &next) }
    }
}

/// The commands that remedy these problems, each with its node.
pub fn mends(troubles: &[Trouble]) -> String {
    let mends = troubles.iter().flat_map(|trouble| &trouble.mend);
    mends.map(|mend| format!("on {}: {}", mend.on, mend.command)).collect::<Vec<_>>().join("; ")
}
