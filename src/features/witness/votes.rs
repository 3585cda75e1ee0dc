//! Decides when a node of a pair with a witness holds two votes, and when it may ask for the witness's vote.

use anyhow::Result;

use super::without_witness;
use crate::command::print_message;
use crate::command::quorum::{Peer, create, exists, query_votes, remove};
use crate::node::process::{run, uptime};
use crate::pair::quorum::{LAST_NODE, NO_VOTE, Settings, Votes, WAS_LAST_NODE};

/// The votes of both nodes and of the witness.
const ALL_VOTES: u32 = 3;
/// A Corosync that was started before the pair had a witness waits for all votes once it has lost quorum. This command
/// ends that wait, but also removes a node's second vote.
const CANCEL_WAIT: [&str; 5] = ["corosync-cmapctl", "-s", "quorum.cancel_wait_for_all", "u8", "1"];
const STOP_DEVICE: [&str; 3] = ["systemctl", "stop", "corosync-qdevice"];

/// The inputs of the rules, apart from the votes.
#[derive(Debug, Clone, Copy)]
#[allow(clippy::struct_excessive_bools, reason = "they occur in any combination")]
struct Observations {
    peer: Peer,
    /// This node has been a full member together with its peer, and neither has been the last node since.
    may_vote: bool,
    /// This node has recorded that it holds two votes because its peer is down.
    is_last: bool,
    /// This node was the last node before Corosync started, and has not seen its peer since.
    was_last: bool,
    /// The peer no longer relies on this node's watchdog.
    is_without_witness: bool,
}

/// What to do next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Change {
    TakeSecondVote,
    /// Only after a query that follows taking the second vote, because the peer may have joined in between.
    RecordLastNode,
    ReturnSecondVote,
    AskWitness,
    /// Stop corosync-qdevice, which fails as soon as any member has two votes.
    StopAsking,
    /// Reset the expected votes to three. Corosync keeps expecting four votes once it has counted that many.
    ExpectAllVotes,
}

fn decide(votes: &Votes, seen: Observations) -> Option<Change> {
    let (has_two, is_alone) = (votes.own > 1, votes.peers.is_none());
    // A node that is alone and lacks `may_vote` may have seen an active peer only briefly, so it can't trust that the
    // peer is down. A node with `may_vote` keeps the witness for as long as the peer is a member: with four votes, the
    // node would briefly lose quorum when the peer leaves.
    let knows_peer = is_alone == seen.may_vote;
    let is_peer_down = seen.peer == Peer::Down && votes.peers.is_none_or(|peers| peers == 1) && knows_peer;
    let is_peer_back =
        seen.peer == Peer::Joined || !is_alone && seen.peer == Peer::Unavailable || votes.peers > Some(1);
    let is_last = is_peer_down || is_alone && seen.was_last || seen.is_last && !is_peer_back;
    let wants_two = is_last || is_alone && seen.is_without_witness;
    match () {
        () if !has_two && wants_two => Some(Change::TakeSecondVote),
        () if has_two && is_last && !seen.is_last => Some(Change::RecordLastNode),
        () if !wants_two && (has_two || seen.is_last) => Some(Change::ReturnSecondVote),
        () if seen.may_vote && votes.peers > Some(1) => Some(Change::StopAsking),
        () if !seen.may_vote && seen.peer == Peer::Joined && votes.peers == Some(1) => Some(Change::AskWitness),
        () if votes.expected > ALL_VOTES && (is_alone || votes.own + votes.peers.unwrap_or(0) < ALL_VOTES) => {
            Some(Change::ExpectAllVotes)
        }
        () => None,
    }
}

/// Applies the changes that are due. Returns whether the state is settled: the next adjustment can wait until the votes
/// change, or for some seconds.
pub(crate) fn adjust(settings: &Settings, votes: &Votes, peer: Peer) -> Result<bool> {
    let change = decide(votes, query(peer)?);
    let Some(change) = change else {
        return Ok(peer == Peer::Unavailable || votes.peers.is_none() || !exists(NO_VOTE));
    };
    apply(settings, change)?;
    if let (Change::TakeSecondVote, Some(votes)) = (change, query_votes()) {
        let next = decide(&votes, query(Peer::query(settings))?).filter(|next| *next != Change::TakeSecondVote);
        next.map_or(Ok(()), |next| apply(settings, next))?;
    }
    Ok(false)
}

fn query(peer: Peer) -> Result<Observations> {
    // Corosync lists each node that has been a member since it started.
    if exists(WAS_LAST_NODE) && run(&["corosync-cmapctl", "runtime.members."])?.matches(".status ").count() > 1 {
        remove(WAS_LAST_NODE)?;
    }
    Ok(Observations {
        peer,
        may_vote: !exists(NO_VOTE),
        is_last: exists(LAST_NODE),
        was_last: exists(WAS_LAST_NODE),
        is_without_witness: without_witness::is_confirmed(),
    })
}

fn apply(settings: &Settings, change: Change) -> Result<()> {
    match change {
        Change::TakeSecondVote => {
            run(&["corosync-quorumtool", "-v", "2"])?;
            run(&STOP_DEVICE)?;
            print_message(&format!(
                "this node has taken the vote of {}, and no longer needs the witness",
                settings.peer
            ));
        }
        Change::RecordLastNode => {
            create(LAST_NODE).and_then(|()| remove(WAS_LAST_NODE)).and_then(|()| create(NO_VOTE))?;
        }
        Change::ReturnSecondVote => {
            remove(LAST_NODE).and_then(|()| create(NO_VOTE))?;
            // `corosync-quorumtool -v 1` is refused if it would lose quorum. Changing any key below `quorum` makes
            // Corosync reload both the votes and the expected votes from its configuration; quorum is lost for a moment
            // in between.
            run(&["corosync-cmapctl", "-s", "quorum.hapair_reset", "u64", &uptime()?.to_string()])?;
            run(&CANCEL_WAIT)?;
            print_message(&format!("this node has returned the vote of {}", settings.peer));
        }
        Change::AskWitness => {
            remove(NO_VOTE)?;
            run(&["systemctl", "start", "corosync-qdevice"])?;
        }
        Change::StopAsking => create(NO_VOTE).and_then(|()| run(&STOP_DEVICE).map(drop))?,
        Change::ExpectAllVotes => drop(run(&["corosync-quorumtool", "-e", "3"])?),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBER: Observations =
        Observations { peer: Peer::Joined, may_vote: true, is_last: false, was_last: false, is_without_witness: false };
    const BOOTED: Observations = Observations { peer: Peer::Unavailable, may_vote: false, ..MEMBER };

    fn votes(own: u32, peers: Option<u32>) -> Votes {
        Votes { own, peers, expected: ALL_VOTES, ..Votes::default() }
    }

    #[test]
    fn a_survivor_takes_the_vote_of_a_peer_that_is_down_and_returns_it_before_the_peer_may_vote() {
        assert_eq!(decide(&votes(1, Some(1)), MEMBER), None);
        assert_eq!(decide(&votes(1, None), Observations { peer: Peer::Unknown, ..MEMBER }), None);
        let survivor = Observations { peer: Peer::Down, ..MEMBER };
        assert_eq!(decide(&votes(1, Some(1)), survivor), None);
        assert_eq!(decide(&votes(1, None), survivor), Some(Change::TakeSecondVote));
        assert_eq!(decide(&votes(2, None), survivor), Some(Change::RecordLastNode));
        assert_eq!(decide(&votes(2, Some(1)), Observations { is_last: true, ..survivor }), None);
        assert_eq!(
            decide(&votes(2, Some(1)), Observations { is_last: true, ..MEMBER }),
            Some(Change::ReturnSecondVote)
        );
        let returned = Observations { may_vote: false, ..MEMBER };
        assert_eq!(decide(&votes(1, Some(2)), returned), None);
        assert_eq!(decide(&votes(1, Some(2)), MEMBER), Some(Change::StopAsking));
        assert_eq!(decide(&votes(1, Some(1)), returned), Some(Change::AskWitness));
    }

    #[test]
    fn a_vote_that_was_taken_while_the_peer_joined_is_returned() {
        assert_eq!(
            decide(&votes(2, None), Observations { peer: Peer::Unknown, ..MEMBER }),
            Some(Change::ReturnSecondVote)
        );
        let glimpse = Observations { peer: Peer::Down, ..BOOTED };
        assert_eq!(decide(&votes(1, None), glimpse), None);
        assert_eq!(decide(&votes(2, None), glimpse), Some(Change::ReturnSecondVote));
    }

    #[test]
    fn only_the_last_node_starts_alone() {
        assert_eq!(decide(&votes(1, None), BOOTED), None);
        assert_eq!(decide(&votes(1, None), Observations { was_last: true, ..BOOTED }), Some(Change::TakeSecondVote));
        assert_eq!(
            decide(&votes(2, Some(1)), Observations { is_last: true, ..BOOTED }),
            Some(Change::ReturnSecondVote)
        );
        // After `hapair recover alone`.
        let granted = Observations { peer: Peer::Down, is_last: true, ..BOOTED };
        assert_eq!(decide(&votes(1, None), granted), Some(Change::TakeSecondVote));
    }

    #[test]
    fn without_the_witness_a_node_takes_the_vote_before_its_peer_is_fenced() {
        let lost = Observations { peer: Peer::Unknown, is_without_witness: true, ..MEMBER };
        assert_eq!(decide(&votes(1, None), lost), Some(Change::TakeSecondVote));
        assert_eq!(decide(&votes(2, None), lost), None);
        assert_eq!(decide(&votes(2, Some(2)), lost), Some(Change::ReturnSecondVote));
    }
}
