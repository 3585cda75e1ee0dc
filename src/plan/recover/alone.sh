# shellcheck shell=sh
# The actions of `hapair recover alone`, on the surviving node. Comes after functions.sh.
records=/var/lib/hapair

# Prints why this node's copy may not be used, if that is known. $1 DRBD resource, $2 id of its fence constraint, $3 this node.
objection() (
	# Without a running cluster, the CIB on disk has the constraints.
	if ! cib_has /cib/configuration/constraints &&
		! { export CIB_file=/var/lib/pacemaker/cib/cib.xml && cib_has /cib/configuration/constraints; }; then
		echo "of unknown age, because the cluster's configuration can't be read"
	elif cib_has "//rsc_location[@id='$2'][@node='$3' or rule/expression[@value!='$3']]"; then
		echo "out of date according to the constraint $2"
	else
		drbdadm dstate "$1" 2>/dev/null | grep -oE '^(Outdated|Inconsistent|Diskless|Failed)' | head -n 1
	fi
)

# Arguments as for objection.
attach_copy() {
	bring_up "$1" || return
	reason=$(objection "$@")
	if [ -n "$reason" ] || ! disks_are "$1" 'UpToDate|Consistent'; then fail "this copy of $1 may not be used: it is $reason"; fi
}
# hapair has asked for objections before it made the plan, and accept_copy asks again.
attach_copy_done() { is_up "$1" && disks_are "$1" 'UpToDate|Consistent'; }

# The peer may have come back since hapair looked, or only its SSH may be down.
require_solitude() {
	corosync-quorumtool -s 2>/dev/null | grep -qE '^Nodes: +1$' || fail "Corosync does not report this node as its only member"
	if grep -qE 'cs:(Connected|[A-Za-z]*Sync|Verify|WFBitMap|Ahead|Behind)' /proc/drbd 2>/dev/null; then
		fail "DRBD is connected to the other node, so that node is running"
	fi
}

start_cluster() { systemctl start corosync pacemaker && retry 300 has_controller; }
start_cluster_done() { has_controller; }

# The cluster starts nothing while it waits for a fence agent, and an agent waits for minutes for a BMC without power. Each agent leads a
# process group of its own.
end_fence_agents() {
	fencer=$(pidof -s pacemaker-fenced) || return 0
	# The next request for that device begins as soon as one has ended.
	for _ in 1 2 3 4; do
		agents=$(pgrep -P "$fencer") || return 0
		for agent in $agents; do kill -KILL "-$agent" 2>/dev/null; done
		sleep 0.5
	done
}
while_waiting() { end_fence_agents; }

# $1 is the peer.
confirm_off() {
	require_solitude
	stonith_admin --confirm "$1" </dev/null && retry 60 confirm_off_done "$1"
}
confirm_off_done() {
	cib_has "//node_state[@uname='$1'][@expected='down']" &&
		crm_mon -1 --output-as=xml | grep -F " name=\"$1\"" | grep ' online="false"' | grep -q ' unclean="false"'
}

# The constraint that the fence handler would set, and lifts after the resync. $1 its id, $2 its XML, $3 the VM, if it is a VM's mirror.
ban_peer() {
	if [ -n "$3" ]; then : >"$records/fenced-$3" && sync "$records/fenced-$3" || return; fi
	cibadmin --create -o constraints --xml-text "$2" || has_constraint "$1"
}
ban_peer_done() { has_constraint "$1"; }

# Arguments as for objection. The promotion starts a new data generation, which makes the peer the target of the next resync.
accept_copy() {
	require_solitude
	attach_copy "$@" || return
	options=disk-options
	if grep -q '^version: 9' /proc/drbd; then options=net-options; fi
	: >"$records/promoted-$1"
	if ! disks_are "$1" UpToDate; then
		# Not `primary --force`: with fencing on, DRBD 8.4 then starts two generations at once, forgets the one that it shares with
		# the peer, and takes the peer's return for a split brain. Without fencing it promotes a Consistent copy, and no worse one.
		drbdadm "$options" --fencing=dont-care "$1" && drbdadm primary "$1" && drbdadm secondary "$1"
	fi
	drbdadm adjust "$1" || return
	# Now the fence handler's answer counts, and DRBD records that the peer is Outdated, which lasts over a reboot.
	drbdadm primary "$1" || return
	# DRBD refuses if the cluster has meanwhile begun to use the device, which is just as good.
	drbdadm secondary "$1"
	rm -f "$records/promoted-$1"
}
accept_copy_done() { is_up "$1" && disks_are "$1" UpToDate && [ ! -e "$records/promoted-$1" ]; }

# $1 is the id of a set of the cluster's properties.
end_hold() { cibadmin -D -o crm_config --xml-text "<cluster_property_set id=\"$1\"/>"; }
end_hold_done() { ! cib_has "//cluster_property_set[@id='$1']"; }

# Removes the constraint $1 if it is about this node, $2.
admit() { cibadmin -D -o constraints --xml-text "<rsc_location id=\"$1\"/>"; }
admit_done() { ! cib_has "//rsc_location[@id='$1'][@node='$2']"; }

grant_quorum() {
	# A Corosync that has just started needs a moment to find its peer.
	systemctl --quiet is-active corosync || { systemctl start corosync && sleep 30; } || return
	require_solitude
	corosync-cmapctl -s quorum.cancel_wait_for_all u8 1 || return
	if corosync-cmapctl -g quorum.device.model >/dev/null 2>&1 && ! grant_quorum_done; then
		# hapair-quorum.service gives the last node a second vote. Either way, all votes are needed again once the peer is back.
		if systemctl --quiet is-active hapair-quorum; then : >"$records/last-node"; else corosync-quorumtool -e 1; fi
	fi
	retry 30 grant_quorum_done
}
grant_quorum_done() { corosync-quorumtool -s 2>/dev/null | grep -qE '^Quorate: +Yes'; }
