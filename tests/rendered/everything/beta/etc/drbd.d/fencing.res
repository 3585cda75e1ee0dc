# Written by hapair, once the cluster can answer: until then a cut link would stop all writing for ever.
# A Primary that loses its peer stops writing until the peer is known to be off, or cut off. The handler must wait for that,
# and not give up: after its --timeout (90 s of itself) it takes a silent peer for dead, and both sides would write again.
# With a peer that can't be fenced, OCFS2's disk heartbeat ends the waiting: it resets this node (/etc/default/o2cb).
# Caches are dropped first. What anything here has read from the device meanwhile (blkid does at each look, udev too) is still in
# them as it was then, parts of the peer's journal among it. OCFS2 would replay that journal from the cache, stop where it is
# old, and lose what the peer had written last, though it was synced (seen with Linux 6.1). In the background: nothing may hold up
# the handler.
common {
    disk {
        fencing resource-and-stonith;
    }
    handlers {
        fence-peer "echo 1 >/proc/sys/vm/drop_caches & exec /usr/lib/drbd/crm-fence-peer.sh --timeout 86400 --dc-timeout 90000";
        # After a `drbdadm verify` by hand: the next reconnect overwrites what that has marked.
        out-of-sync "systemd-run -q --no-block --collect /usr/local/sbin/hapair-copies compare marked";
        after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";
    }
}
