# shellcheck shell=sh
# The actions of `hapair recover split-brain`. Comes after functions.sh. Unless a comment says otherwise, $1 is the DRBD resource.
records=/var/lib/hapair
export LVM_SUPPRESS_FD_WARNINGS=1

# $2 is the node to keep. Once the resync has begun, only this note tells that there was a split brain.
begin() {
	echo "$2" >"$records/new-split-brain" && sync "$records/new-split-brain" &&
		mv "$records/new-split-brain" "$records/split-brain-$1" && sync "$records"
}
begin_done() { grep -qsxF "$2" "$records/split-brain-$1"; }

isolate() { drbdadm disconnect "$1"; }
isolate_done() { ! is_up "$1" || drbdadm cstate "$1" | grep -q StandAlone; }

# $1 constraint, $2 VM. A constraint instead of target-role, which belongs to the administrator.
stop_vm() {
	set_constraint "<rsc_location id=\"$1\" rsc=\"$2\"><rule id=\"$1-rule\" score=\"-INFINITY\">
		<expression id=\"$1-expr\" attribute=\"#uname\" operation=\"defined\"/></rule></rsc_location>" || return
	retry 840 stop_vm_done "$@" || fail "$2 does not stop"
}
stop_vm_done() { has_constraint "$1" && running=$(hosts "$2") && [ -z "$running" ]; }

# $1 constraint, $2 cluster resource, $3 node, $4 role.
ban() { set_constraint "<rsc_location id=\"$1\" rsc=\"$2\" node=\"$3\" role=\"$4\" score=\"-INFINITY\"/>"; }
ban_done() { cib_has "//rsc_location[@id='$1'][@node='$3']"; }

# The arguments are constraints.
lift() {
	retry 300 has_controller || fail "the cluster does not answer"
	for id; do cibadmin --delete -o constraints --xml-text "<rsc_location id=\"$id\"/>" || return; done
}
lift_done() {
	cib_has /cib/configuration/constraints || return 1
	for id; do
		if has_constraint "$id"; then return 1; fi
	done
}

# $2 is `cluster` if the cluster demotes it, or else the mount point, if there is one.
demote() {
	bring_up "$1" || return
	case $2 in
	cluster) if has_controller; then retry 600 demote_done "$1"; fi ;;
	/*) ! grep -qF " $2 ocfs2 " /proc/mounts || umount "$2" || return ;;
	esac
	drbdadm secondary "$1"
}
demote_done() { is_up "$1" && ! drbdadm role "$1" | grep -q ^Primary; }

# $1 volume, $2 snapshot. The volume is active, in whichever pool.
snapshot() { lvcreate -q -s -kn -n "$2" /dev/hapair*/"$1"; }
snapshot_done() { lvs --noheadings -o lv_name | sed 's/ //g' | grep -qxF "$2"; }

# The further arguments are volumes to overwrite completely.
discard() {
	resource=$1
	shift
	isolate_done "$resource" || isolate "$resource" || return
	for volume; do disks_are "$resource/$volume" Inconsistent || drbdadm invalidate "$resource/$volume" || return; done
	drbdadm connect --discard-my-data "$resource"
}
discard_done() { ! isolate_done "$1"; }

reconnect() {
	if isolate_done "$1"; then drbdadm connect "$1" || return; fi
	retry 120 is_connected "$1" || fail "$1 does not connect: check the link between the nodes, and dmesg on both"
}
reconnect_done() { is_connected "$1"; }

resync() {
	until resync_done "$1"; do
		retry 60 is_connected "$1" || fail "$1 lost its connection during the resync"
		if drbdadm dstate "$1" | grep -q Diskless; then fail "$1 lost a disk during the resync"; fi
		sleep 2
	done
}
resync_done() { disks_are "$1" UpToDate/UpToDate; }

# $1 cluster resource, $2 node.
await_host() { retry 600 await_host_done "$@" || fail "$1 does not start on $2"; }
await_host_done() {
	crm_mon -1 --output-as=xml | grep -A 1 -F " id=\"$1\"" | grep -A 1 ' role="Started"' | grep -qF " name=\"$2\""
}

finish() { rm -f "$records/split-brain-$1"; }
finish_done() { [ ! -e "$records/split-brain-$1" ]; }
