# Fails if anything of the pair still runs or is configured on this node, and says what.
! {
	pidof corosync pacemakerd
	grep ' ocfs2 rw' /proc/mounts
	grep -s 'cs:Connected' /proc/drbd
	ls /etc/ocfs2/cluster.conf /etc/drbd.d/hapair.res /etc/drbd.d/vm-*.res 2>/dev/null
} | grep . >&2
