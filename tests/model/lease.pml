/*
 * The lease of src/command/quorum/lease.rs and templates/drbd/vm-fence-peer.tera, for Spin: no synced write is lost, although a node
 * lets its VM write again without having fenced its peer.
 *
 * The VM runs on the primary node. Corosync's links and DRBD's link fail and return independently. The secondary node may stand still
 * for any time while its clock goes on, and its DRBD may then take a lost peer for connected. Either node may reboot, and the
 * secondary may fence the primary at any time after the loss. A ban that was set during a split may be lost when the nodes rejoin.
 *
 * Each of NO_LEASE, NO_DISTRUST, NO_PATIENCE and EARLY_RESUME leaves out one rule, and has a counterexample.
 */
#define LEASE 4
#ifdef EARLY_RESUME
#define RESUME 3
#else
#define RESUME 5
#endif
#define DRBD_PATIENCE 2
#ifdef NO_LEASE
#define has_lease true
#else
#define has_lease (lease > 0)
#endif

bool corosync = true, drbd_link = true;

/* The primary node. `alone`: for how long its fence handler has waited without a change of the membership. */
bool primary_up = true, runs = true, primary_connected = true, is_frozen;
byte alone;

/* The secondary node. `silence`: for how long it has been awake since its DRBD last heard the peer. */
bool stands_still, secondary_connected = true, is_trusted = true, is_behind, is_banned, knows_down;
byte lease = LEASE, silence;
/* For how long hapair-quorum still waits after a standstill; and the age of its last look, plus 1. */
byte waking, look;

#define mirror_works (drbd_link && primary_up && primary_connected && secondary_connected)
#define has_contact (corosync && primary_up)

inline lose_primary() { primary_up = false; runs = false; primary_connected = false; is_frozen = false; alone = 0 }

active proctype pair() {
end:
    do
    :: d_step {
        /* Time. An awake DRBD gives up a silent peer within its patience. */
        stands_still || mirror_works || !secondary_connected || silence < DRBD_PATIENCE - 1 ->
        if :: lease > 0 -> lease-- :: else fi;
        if :: is_frozen && !corosync && alone < RESUME -> alone++ :: else fi;
        if :: look > 0 && look <= LEASE -> look++ :: else fi;
        if
        :: stands_still -> waking = DRBD_PATIENCE
        :: else ->
            if :: waking > 0 -> waking-- :: else fi;
            if :: secondary_connected && !mirror_works -> silence++ :: else fi
        fi
    }
    :: stands_still = !stands_still
    :: drbd_link = !drbd_link
    :: d_step { corosync -> corosync = false }
    :: d_step { !corosync && !stands_still -> corosync = true; alone = 0 }
    :: d_step { has_contact -> knows_down = false }

    /* DRBD. Connected, it resynchronises before the old copy can be promoted. */
    :: d_step { primary_connected && (!drbd_link || stands_still || !secondary_connected) -> primary_connected = false; is_frozen = runs; alone = 0 }
    :: d_step { !stands_still && secondary_connected && !mirror_works -> secondary_connected = false; silence = 0 }
    :: d_step {
        drbd_link && primary_up && !stands_still && !primary_connected && !secondary_connected ->
        primary_connected = true; secondary_connected = true; is_frozen = false; is_behind = false; is_trusted = true; is_banned = false;
        runs = true
    }

    /* The primary's fence handler lets the VM write: after a ban that both nodes know, or because it has outlasted the lease. */
    :: d_step { is_frozen && has_contact && !stands_still -> is_banned = true; is_frozen = false; is_behind = true }
    :: d_step { is_frozen && alone == RESUME -> is_frozen = false; is_behind = true }

    /* Crashes, fencing and boots. After a boot no copy is trusted before DRBD has connected. */
    :: d_step { primary_up -> lose_primary() }
    :: d_step { !primary_up -> primary_up = true }
    :: d_step { !stands_still && !has_contact -> lose_primary(); knows_down = true }
    :: d_step {
        secondary_connected = false; is_trusted = false; knows_down = false; corosync = false; lease = 0; waking = 0; look = 0; silence = 0
    }

    /* hapair-quorum on the secondary: a look, and some time later what follows from it. */
    :: d_step { !stands_still && look == 0 && (has_contact || knows_down && !primary_up) -> look = 1 }
    :: d_step {
        !stands_still ->
#ifndef NO_DISTRUST
        if :: lease == 0 && !secondary_connected -> is_trusted = false :: else fi;
#endif
        if
#ifdef NO_PATIENCE
        :: look > 0 ->
#else
        :: look > 0 && (lease > 0 || waking == 0) ->
#endif
            lease = LEASE + 1 - look
        :: else
        fi;
        look = 0
    }

    /* The secondary takes the VM over. */
    :: d_step {
        !stands_still && knows_down && !primary_up && !secondary_connected && is_trusted && !is_banned && has_lease -> assert(!is_behind)
    }
    od
}
