//! Finds the mirrors that have a split brain, and checks whether it can be resolved in the pair's current state.

use super::Proposal;
use crate::answers::{Answers, Layout, Start};
use crate::diagnosis::status::ClusterStatus;
use crate::exit::WrongUsage;
use crate::node::At;
use crate::pair::drbd::DiskState;
use crate::pair::drbd::mirror::{Mirror, Replica, Volume};
use crate::plan::recover::split_brain::Recovery;
use crate::run::failure::{Failure, refused};

const SEE_STATUS: &str = "`hapair status` says what to do";

/// Checks the name of the VM, if one was given.
pub(crate) fn check_vm(answers: &Answers, vm: Option<&str>) -> Result<(), WrongUsage> {
    let Some(vm) = vm else { return Ok(()) };
    if !answers.vms.iter().any(|known| known.name == vm) {
        return Err(WrongUsage(format!("there is no VM {vm} in the answers")));
    }
    if answers.storage.layout == Layout::Ocfs2 && answers.vms.len() > 1 {
        return Err(WrongUsage(format!(
            "all VMs share one mirror, so the choice applies to all of them: leave out {vm}"
        )));
    }
    Ok(())
}

/// Proposes the recovery of one VM's mirror, or of all mirrors that need it.
pub(super) fn propose(
    answers: &Answers,
    status: &ClusterStatus,
    vm: Option<&str>,
    keep: At,
) -> Result<Proposal, Failure> {
    let (kept, lost) = (answers.names()[keep], answers.names()[keep.peer()]);
    let wanted = |mirror: &&Mirror| vm.is_none_or(|vm| mirror.vms.iter().any(|name| name == vm));
    let mut proposal = Proposal::default();
    for mirror in status.mirrors.iter().filter(wanted) {
        let resource = &mirror.resource;
        if let Some(vm) = vm.filter(|_| mirror.vms.len() > 1) {
            let what = format!("{} share one mirror, so the choice applies to all of them", mirror.vms.join(", "));
            return Err(refused(None, what, &format!("leave out {vm}")));
        }
        match status.nodes.iter().flatten().find_map(|node| node.recovery_keeps(resource)) {
            // As long as both copies are intact, the user may still revise an earlier choice.
            _ if mirror.split_brain() => {
                proposal.preview.push(format!("{resource}: since the split, {}.", mirror.changes(answers.names())));
            }
            Some(chosen) if chosen == kept => {
                proposal.preview.push(format!("{resource}: an earlier run is continued."));
            }
            Some(chosen) => {
                let what = format!("an earlier run has already discarded {kept}'s copy of {resource}");
                return Err(refused(None, what, &format!("finish it with --keep {chosen}")));
            }
            None => continue,
        }
        check_copies(answers, status, mirror, keep)?;
        let recovery = Recovery { answers, mirror, keep, view: status.view.as_ref() };
        let snapshot = recovery.snapshot_label().map(|label| format!("stays there as the snapshot {label}"));
        if !mirror.connected() {
            let fate = match &snapshot {
                Some(snapshot) => format!("; what it holds now {snapshot}"),
                None if mirror.shared => "; there is NO way back".to_owned(),
                None => String::new(),
            };
            proposal.preview.push(format!("  {lost}'s copy is overwritten with {kept}'s{fate}."));
            let restarted = recovery.vms_on(keep.peer());
            proposal
                .preview
                .extend(restarted.iter().map(|vm| format!("  {vm} is shut down, and restarted on {kept}'s data.")));
        }
        proposal.summary.push(format!("Both copies of {resource} have {kept}'s data."));
        proposal.summary.extend(snapshot.map(|snapshot| format!("What {lost} had {snapshot}.")));
        proposal.steps.push(recovery.step());
    }
    if proposal.steps.is_empty() {
        let what = vm.map_or("no mirror has a split brain".to_owned(), |vm| format!("{vm} has no split brain"));
        return Err(refused(None, what, "nothing was changed; `hapair status` shows the state of the pair"));
    }
    check_cluster(answers, status)?;
    Ok(proposal)
}

fn check_copies(answers: &Answers, status: &ClusterStatus, mirror: &Mirror, keep: At) -> Result<(), Failure> {
    let (resource, loser) = (&mirror.resource, keep.peer());
    let (kept, lost) = (answers.names()[keep], answers.names()[loser]);
    let disk = mirror.on(keep).map_or(DiskState::NotUp, Replica::disk);
    let is_used = |pool: &str| answers.vm(&mirror.promoter()).is_none_or(|vm| vm.uses_pool(pool));
    let mut pools = status.nodes[loser].iter().flat_map(|node| &node.pools).filter(|(pool, _)| is_used(pool));
    let what = if !DiskState::COMPLETE.contains(&disk) {
        format!("{kept}'s copy of {resource} is {disk}, so it can't be kept")
    } else if mirror.on(loser).is_some_and(|replica| replica.volumes.iter().any(Volume::diskless)) {
        format!("{resource} has lost its disk on {lost}")
    } else if pools.any(|(_, pool)| pool.data >= 100 || pool.read_only) {
        format!("the pool on {lost} is full, so it has no room for {kept}'s data")
    } else {
        return Ok(());
    };
    Err(refused(None, what, SEE_STATUS))
}

/// Checks that a single cluster partition controls everything that uses the copies.
fn check_cluster(answers: &Answers, status: &ClusterStatus) -> Result<(), Failure> {
    let running = |at: &At| status.nodes[*at].as_ref().is_ok_and(|node| node.cluster.is_ok());
    let what = match &status.view {
        // A boot script that has found the split brain keeps Pacemaker from starting.
        None if answers.storage.layout == Layout::Ocfs2 && answers.storage.start == Start::Script => return Ok(()),
        None => "the cluster is not running",
        Some(view) if !view.quorum => "the cluster has no quorum",
        Some(view) if view.nodes.iter().any(|node| node.unclean) => "a node is waiting to be fenced",
        Some(view) => {
            let member = |at: At| view.node(answers.names()[at]).is_some_and(|node| node.online);
            if At::BOTH.into_iter().filter(running).all(member) {
                return Ok(());
            }
            "the nodes don't see each other in the cluster"
        }
    };
    Err(refused(None, what.to_owned(), SEE_STATUS))
}
