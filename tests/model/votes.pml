/*
 * The rules of src/features/witness/votes.rs and without_witness.rs, for Spin: a VM never runs on both nodes.
 *
 * At any moment a node may crash, boot, or stop or start its Pacemaker; the link may be cut or restored; and the witness may give its
 * vote to either node that asks for it, or to none. A BMC may or may not answer. DRBD, which is a second guard, is left out.
 *
 * Two things are assumed about time. A node that loses quorum is reset before its peer's wait for the watchdog ends. And hapair-quorum
 * returns a vote that it may not keep sooner than Pacemaker starts, ends that wait, or starts a VM without its peer.
 *
 * Each of NO_GATE, NO_CONFIRMATION, NO_SECOND_LOOK, NO_RESET and TRUST_GLIMPSE leaves out one rule, and has a counterexample.
 */
mtype = { UNSEEN, JOINED, LOST, DOWN };

bool up[2], pacemaker[2], runs[2];
mtype peer[2] = UNSEEN;
bool link = true;
/* The node that has the witness's vote, or 2. */
byte witness = 2;

bool two[2], may_vote[2], is_last[2], was_last[2], without_witness[2];
/* The change of node j is in the CIB of node i. */
#define changed(i, j) changes[2 * (i) + (j)]
bool changes[4];
/* The node has decided to take the second vote; or it has taken it, and has not looked again. */
bool will_take[2], unchecked[2];

#define together (up[0] && up[1] && link)
#define joined (together && peer[0] == JOINED && peer[1] == JOINED)
#ifdef NO_GATE
#define asks(i) up[i]
#else
#define asks(i) may_vote[i]
#endif
#define has_vote(i) (witness == i && asks(i))
#define quorate(i) (up[i] && (together || two[i] || has_vote(i)))
/* Corosync tells a node at once that the peer's Pacemaker runs. */
#define seems_down(i) (pacemaker[i] && peer[i] == DOWN && !(together && pacemaker[1 - i]))

#ifdef TRUST_GLIMPSE
#define knows_peer(i) true
#else
#define knows_peer(i) (may_vote[i] != together)
#endif
#define is_peer_down(i) (seems_down(i) && !(together && two[1 - i]) && knows_peer(i))
#define is_peer_back(i) (pacemaker[i] && peer[i] == JOINED || together && (!pacemaker[i] || two[1 - i]))
#define stays_last(i) (is_peer_down(i) || !together && was_last[i] || is_last[i] && !is_peer_back(i))
#define wants_two(i) (stays_last(i) || !together && without_witness[i] && changed(i, i))
#define is_checked(i) (!unchecked[i] && !will_take[i] && (!two[i] || wants_two(i)))

inline separate() {
    if :: peer[0] == JOINED -> peer[0] = LOST :: else fi;
    if :: peer[1] == JOINED -> peer[1] = LOST :: else fi
}

/*
 * Pacemaker counts a peer that it has only seen in Corosync as cleanly down. So on any pair, a node that keeps quorum does not fence a
 * peer that is at work, if its Pacemaker has just started and the link is cut during their join. That case is left out.
 */
inline meet() {
    if
    :: together ->
        was_last[0] = false; was_last[1] = false;
        if :: pacemaker[0] && peer[0] == UNSEEN && !(two[0] && runs[1]) -> peer[0] = DOWN :: else fi;
        if :: pacemaker[1] && peer[1] == UNSEEN && !(two[1] && runs[0]) -> peer[1] = DOWN :: else fi
    :: else
    fi
}

inline stop_pacemaker(n) {
    pacemaker[n] = false; runs[n] = false; peer[n] = UNSEEN; may_vote[n] = false; without_witness[n] = false
}

inline crash(n) {
    separate(); stop_pacemaker(n);
    up[n] = false; two[n] = false; was_last[n] = false; will_take[n] = false; unchecked[n] = false
}

active [2] proctype node() {
    byte i = _pid, j = 1 - _pid;
end:
    do
    /* Machines, link and witness. */
    :: d_step { up[i] -> crash(i) }
    :: d_step {
        !up[i] -> up[i] = true; was_last[i] = is_last[i];
#ifndef NO_RESET
        is_last[i] = false;
#endif
        meet()
    }
    :: d_step { link -> link = false; separate() }
    :: d_step { !link -> link = true; meet() }
    :: d_step { witness == i -> witness = 2 }
    :: d_step { witness == 2 && asks(i) -> witness = i }

    /* Pacemaker. */
    :: d_step { up[i] && !pacemaker[i] && is_checked(i) -> pacemaker[i] = true; meet() }
    :: d_step { pacemaker[i] -> if :: joined -> peer[j] = DOWN :: else fi; stop_pacemaker(i) }
    :: d_step {
        /* Either copy of the CIB may win. */
        together && pacemaker[0] && pacemaker[1] && !joined ->
        peer[0] = JOINED; peer[1] = JOINED; changed(j, 0) = changed(i, 0); changed(j, 1) = changed(i, 1)
    }
    :: d_step {
        /* The BMC. */
        pacemaker[i] && quorate(i) && (peer[i] == LOST || peer[i] == UNSEEN) -> crash(j); peer[i] = DOWN
    }
    :: d_step {
        /* The wait for the watchdog, which resets only a member that has lost quorum. */
        pacemaker[i] && quorate(i) && !together && (peer[i] == LOST || peer[i] == UNSEEN) && !changed(i, 0) && !changed(i, 1) &&
        is_checked(0) && is_checked(1) ->
        if :: pacemaker[j] && !quorate(j) && (runs[j] || may_vote[j]) -> crash(j) :: else fi;
        peer[i] = DOWN
    }
    :: d_step {
        quorate(i) && !runs[i] && (joined && !runs[j] || seems_down(i) && is_checked(0) && is_checked(1)) ->
        runs[i] = true; assert(!runs[j])
    }
    :: d_step { runs[i] -> runs[i] = false }

    /* hapair-quorum. Anything may happen between its look and its change. */
    :: d_step { up[i] && !two[i] && !will_take[i] && wants_two(i) -> will_take[i] = true }
    :: d_step {
        will_take[i] -> will_take[i] = false; two[i] = true;
#ifdef NO_SECOND_LOOK
        is_last[i] = true
#else
        unchecked[i] = true
#endif
    }
    :: d_step {
        up[i] && !will_take[i] && (two[i] || is_last[i]) -> unchecked[i] = false;
        if
        :: two[i] && stays_last(i) -> is_last[i] = true; was_last[i] = false; may_vote[i] = false
        :: !wants_two(i) -> is_last[i] = false; two[i] = false; may_vote[i] = false
        :: else
        fi
    }
    :: d_step { joined && !two[0] && !two[1] && !will_take[i] -> may_vote[i] = true }
    :: d_step { together && two[j] -> may_vote[i] = false }

    /* Its changes while the witness is away. A change that is made just before a cut reaches only the node's own CIB. */
    :: d_step { joined && may_vote[i] -> changed(i, i) = true }
    :: d_step { joined && changed(i, i) -> changed(j, i) = true }
#ifdef NO_CONFIRMATION
    :: d_step { joined && may_vote[i] && changed(i, i) -> without_witness[i] = true }
#else
    :: d_step { joined && may_vote[i] && changed(i, i) && changed(j, i) -> without_witness[i] = true }
#endif
    :: d_step { joined && !will_take[i] -> without_witness[i] = false; changed(i, i) = false }
    :: d_step { joined && !changed(i, i) -> changed(j, i) = false }
    :: d_step { is_last[i] && seems_down(i) -> without_witness[i] = false; changed(i, 0) = false; changed(i, 1) = false }
    od
}
