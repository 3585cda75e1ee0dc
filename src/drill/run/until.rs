//! Waits for the effects of a fault, and watches for what must not happen meanwhile.

use std::collections::BTreeSet;

use super::super::guest;
use super::super::stage::Until;
use super::super::watch::PairSnapshot;
use super::moved::{self, Move};
use super::{Drill, RECOVERY_TIMEOUT, Stop, serving};
use crate::answers::{Answers, Vm};
use crate::diagnosis::status::problem::Kind;
use crate::node::At;
use crate::run::outcome::Part;

/// Maximum seconds for everything to leave a node.
const LEAVE: f64 = 900.0;

/// Extra seconds for which the pair is left as it is, so that a running query can finish.
const LATE_QUERY: f64 = 20.0;

/// Seconds after which `move-power` can't cause its power failure any more: `ambush.pl` gives up after five minutes.
const AMBUSH: f64 = 360.0;

/// Maximum seconds for which the counter can go on writing in space that it already has.
const BLOCK_TIMEOUT: f64 = 300.0;
/// After this many seconds of silence the counter counts as blocked.
const SILENT: f64 = 5.0;

impl Drill<'_> {
    /// Waits for `until`. If `until` is a migration of all VMs, returns a description of how each VM moved.
    pub(super) fn until(
        &self,
        part: Part,
        until: Until,
        before: &PairSnapshot,
        seen: &mut Vec<String>,
    ) -> Result<Vec<String>, Stop> {
        let began = self.watch.time();
        let answers = &self.setup.answers;
        match until {
            Until::Left(from) => {
                let what = format!("everything to leave {}", self.name(from));
                self.wait_for_placement(part, &what, |_| from.peer(), before, seen)?;
            }
            Until::Swapped => {
                let moves =
                    self.wait_for_placement(part, "everything to move to the other node", At::peer, before, seen)?;
                return Ok(self.moved(&moves, seen));
            }
            Until::Back => {
                let moves = self.wait_for_placement(part, "everything to move back", |was| was, before, seen)?;
                return Ok(self.moved(&moves, seen));
            }
            Until::Booted(at) => {
                let what = format!("{} to reboot", self.name(at));
                let booted =
                    self.wait(part.id(), &what, RECOVERY_TIMEOUT, |now| reboot_result(part, before, now, at, began))?;
                if !booted.ok_or_else(|| self.not_healthy(part))? {
                    let node = self.name(at);
                    seen.push(format!("the power of {node} was not cut: no migration was seen to reach that phase"));
                }
            }
            Until::ServiceRuns { least, most } => {
                self.wait(part.id(), "the service to continue", most, |now| {
                    (now.at - began >= least && continues(now)).then_some(())
                })?;
            }
            Until::Restarted { least, most } => {
                let missing = |now: &PairSnapshot| -> Vec<String> {
                    let vms = answers.vms.iter().map(|vm| vm.name.as_str());
                    vms.filter(|vm| before.host(answers, vm).is_some() && !restarted(answers, before, now, vm))
                        .map(str::to_owned)
                        .collect()
                };
                let all = self.wait(part.id(), "the service and the VMs to run again", most, |now| {
                    (now.at - began >= least && continues(now) && missing(now).is_empty()).then_some(())
                })?;
                if all.is_none() {
                    let vms = missing(&self.watch.now());
                    seen.extend(
                        vms.iter().map(|vm| {
                            format!("{vm} was killed, and the cluster did not restart it within {most:.0} s")
                        }),
                    );
                }
            }
            Until::WritesBlocked(seconds) => {
                let silent = |now: &PairSnapshot| now.acknowledged.is_none_or(|(at, _)| now.at - at > SILENT);
                let stands = self
                    .wait(part.id(), "all writes to be blocked", BLOCK_TIMEOUT, |now| silent(now).then_some(now.at))?;
                match stands {
                    None => seen.push(format!("writes were still not blocked after {BLOCK_TIMEOUT:.0} s")),
                    Some(since) => {
                        let what = "some time to pass with all writes blocked";
                        self.wait(part.id(), what, seconds + LATE_QUERY, |now| {
                            (now.at - since >= seconds).then_some(())
                        })?;
                    }
                }
            }
            Until::Watched(seconds) => {
                let mut taken: BTreeSet<(String, At)> = BTreeSet::new();
                // Querying nodes that can't communicate with each other can take long. Waiting a little longer than
                // planned does no harm.
                self.wait(part.id(), "some time to pass in which nothing may happen", seconds + LATE_QUERY, |now| {
                    taken.extend(failed_over(answers, before, now));
                    (now.at - began >= seconds && self.watch.noticed().contains(&Kind::NodeUnclean)).then_some(())
                })?;
                let nodes = self.watch.ledger().nodes(began, self.watch.time());
                if let Some((_, serving)) = before.acknowledged
                    && nodes.contains(&serving.peer())
                {
                    taken.insert(("the service".to_owned(), serving.peer()));
                }
                // `status` reports an unclean node together with `stonith_admin --confirm` (`status::trouble`).
                if !self.watch.noticed().contains(&Kind::NodeUnclean) {
                    seen.push("`hapair status` did not ask for a confirmation by hand".to_owned());
                }
                seen.extend(taken.iter().map(|(what, at)| {
                    format!("{what} failed over to {} without a confirmation by hand", self.name(*at))
                }));
            }
        }
        Ok(Vec::new())
    }

    /// Waits until the counter and each VM run on their new node, which `goal` derives from their node in `before`.
    /// Returns how the VMs got there.
    fn wait_for_placement(
        &self,
        part: Part,
        what: &str,
        goal: impl Fn(At) -> At,
        before: &PairSnapshot,
        seen: &mut Vec<String>,
    ) -> Result<Vec<Move>, Stop> {
        let answers = &self.setup.answers;
        let counter = goal(serving(before)?);
        let placed = answers.vms.iter().filter_map(|vm| Some((vm, goal(before.host(answers, &vm.name)?))));
        // After a migration, unlike during a standby, nothing keeps a VM from going back to its preferred node.
        let leaves = |vm: &Vm, at: At| {
            part == Part::Migrate
                && answers.cib.fails_back()
                && vm.prefer.as_deref() == Some(answers.names()[at.peer()])
        };
        let vms: Vec<(&str, At)> =
            placed.filter(|(vm, at)| !leaves(vm, *at)).map(|(vm, at)| (vm.name.as_str(), at)).collect();
        let gone = self.wait(part.id(), what, LEAVE, |now| {
            let serves = now.acknowledged.is_some_and(|(_, at)| at == counter) && now.serves();
            let there = |id: &str, at: At| now.host(answers, id) == Some(at);
            let all = there(guest::ID, counter) && vms.iter().all(|(vm, at)| there(vm, *at));
            (serves && all).then(|| moved::find(answers, now, &vms))
        })?;
        if gone.is_none() {
            seen.push(format!("gave up after waiting {LEAVE:.0} s for {what}"));
        }
        Ok(gone.unwrap_or_default())
    }

    /// Describes how the VMs moved. If the pair supports live migration, any other kind of move is added to `seen` as a
    /// failure.
    fn moved(&self, moves: &[Move], seen: &mut Vec<String>) -> Vec<String> {
        if self.capabilities.live {
            seen.extend(moves.iter().filter_map(Move::problem));
        }
        moves.iter().map(Move::describe).collect()
    }
}

fn has_rebooted(before: &PairSnapshot, now: &PairSnapshot, at: At) -> bool {
    let new = &now.boot_ids[at];
    new.is_some() && *new != before.boot_ids[at]
}

/// Whether the node has rebooted after a fault at `began`; `None` while a reboot is still possible.
fn reboot_result(part: Part, before: &PairSnapshot, now: &PairSnapshot, at: At, began: f64) -> Option<bool> {
    if has_rebooted(before, now, at) {
        return Some(true);
    }
    (part == Part::MovePower && now.at - began > AMBUSH && now.answers[at]).then_some(false)
}

/// Whether the service continues and no node is waiting to be fenced. Without the second condition, the links would
/// come back in the middle of the fencing, and until then the service may still run on the node that is to be fenced.
fn continues(now: &PairSnapshot) -> bool {
    now.serves() && !now.has(Kind::NodeUnclean)
}

/// Whether a killed VM runs again. The VM must have been started since the kill, so its start time has to differ from
/// the start time in `before`.
fn restarted(answers: &Answers, before: &PairSnapshot, now: &PairSnapshot, vm: &str) -> bool {
    let since = |now: &PairSnapshot| {
        let vms = now.status.iter().flat_map(|status| &status.vms);
        vms.filter(|seen| seen.name == vm).find_map(|seen| seen.since.clone())
    };
    let resource = now.view().and_then(|view| view.resources.iter().find(|resource| resource.id == vm));
    let runs = resource.is_some_and(|resource| resource.role == "Started" && !resource.failed);
    runs && now.host(answers, vm).is_some() && since(now).is_some() && since(now) != since(before)
}

/// The VMs that ran on one node before, and that the other node now reports running itself. Nodes that can't
/// communicate contradict each other, but each node knows what it has started itself.
fn failed_over(answers: &Answers, before: &PairSnapshot, now: &PairSnapshot) -> Vec<(String, At)> {
    let vms = answers.vms.iter().filter_map(|vm| Some((vm.name.clone(), before.host(answers, &vm.name)?.peer())));
    vms.filter(|(vm, at)| now.reports_running(*at, answers, vm)).collect()
}

#[cfg(test)]
mod tests;
