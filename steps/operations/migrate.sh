# shellcheck shell=sh
# Comes after locate.sh. Moves VMs away from this node.
#
# A VM is banned from its node, not called to the other one: with a stickiness of INFINITY (the tutorial's) it would stay, even if the
# other node had a score of INFINITY too. The ban must not outlast the move, or the VM would have nowhere to go later. It expires by
# itself, in case this node dies.
ban() { crm_resource --resource "$1" --ban --node "$2" --lifetime PT1H; }

# This removes only the constraints of crm_resource itself, never that of DRBD's fence handler.
unban() { crm_resource --resource "$1" --clear; }

# The work goes on if hapair is killed.
begin_moving() {
	trap '' HUP PIPE
	mkdir -p /run/hapair && rm -f /run/hapair/cancelled-* /run/hapair/cancelled
}

# If anything keeps the VM $1 off the node $2, a ban from $3 would stop it. So the scheduler is asked first, with a copy of the CIB.
require_target() {
	# In memory: a node whose disk is full is one that people want to drain.
	copy=$(mktemp -p /dev/shm 2>/dev/null || mktemp) || return
	actions=$(cibadmin -Q >"$copy" && CIB_file=$copy crm_resource --quiet --resource "$1" --ban --node "$3" && crm_simulate --xml-file "$copy" --run)
	simulated=$?
	rm -f "$copy"
	[ $simulated = 0 ] || return 1
	printf '%s\n' "$actions" | tr -s ' ' | grep -qF "* Stop $1 " || return 0
	echo "the cluster would stop $1, because it can't run on $2 now; it stays on $3, and hapair status says why" >&2
	return 1
}

# attribute PATTERN NAME: of the first line of $resource that matches.
attribute() { printf '%s\n' "$resource" | sed -n "/$1/{s/.* $2=\"\([^\"]*\)\".*/\1/p;q}"; }

# Lets hapair's own agent send the guest $1, without the cluster. 3: it has another agent, or that of an earlier release.
send() {
	resource=$(cibadmin -Q --xpath "//primitive[@id='$1']") || return 1
	[ "$(attribute '<primitive' provider) $(attribute 'name="allow-migrate"' value)" = 'hapair true' ] || return 3
	seconds=$(attribute 'name="migrate_to"' timeout)
	case ${seconds%s} in '' | *[!0-9]*) seconds=3600 ;; esac
	said=$(OCF_RESOURCE_INSTANCE=$1 OCF_RESKEY_CRM_meta_timeout=${seconds%s}000 OCF_RESKEY_minor=$(attribute 'name="minor"' value) \
		OCF_RESKEY_hypervisor=$(attribute 'name="hypervisor"' value) OCF_RESKEY_config=$(attribute 'name="config"' value) \
		"/usr/lib/ocf/resource.d/hapair/$(attribute '<primitive' type)" send 2>&1 7>&-)
	sent=$?
	[ $sent = 0 ] || [ $sent = 3 ] || echo "$1 was not moved: ${said##*ocf-exit-reason:}" >&2
	return $sent
}

failed_migrations() {
	cibadmin -Q -A "//lrm_resource[@id='$1']/lrm_rsc_op[starts-with(@operation,'migrate_')][@rc-code!='0']" 2>/dev/null |
		grep -o 'transition-key="[^"]*"'
}

# Moves the VM $1 to the node $2, away from $3. The caller lifts the ban. The lock on descriptor 7 is explained in the agent.
migrate() (
	require_target "$@" || exit 1
	echo "$1" >/run/hapair/migrating
	exec 7>"/run/hapair/sent-$1"
	flock 7
	# shellcheck disable=SC2064
	trap "rm -f '/run/hapair/sent-$1' '/run/hapair/cancelled-$1' /run/hapair/migrating" EXIT
	[ ! -e /run/hapair/cancelled ] || exit 1
	send "$1"
	case $? in 0 | 3) ;; *) exit 1 ;; esac

	# A large guest may need longer than a ban lasts, so that is renewed after each timeout (124).
	moved=124 rounds=0 earlier=$(failed_migrations "$1")
	while [ $moved -eq 124 ] && [ $rounds -lt 12 ]; do
		rounds=$((rounds + 1))
		ban "$1" "$3" && crm_resource --wait --timeout=3300s
		moved=$?
	done
	# The agent needs this note to stop a guest that the cluster has not followed.
	[ ! -s "/run/hapair/sent-$1" ] || trap - EXIT
	# Pacemaker answers a failed migration with a stop and a start, so the VM arrives all the same.
	if failed_migrations "$1" | grep -qvxF -e "$earlier"; then
		echo "the live migration of $1 has failed, so the cluster has stopped the guest and started it again; hapair status says why" >&2
		exit 1
	fi
	exit $moved
)

cancel() {
	: >/run/hapair/cancelled
	! read -r vm 2>/dev/null </run/hapair/migrating || : >"/run/hapair/cancelled-$vm"
}

# Only libvirt has figures, and only on the node that sends.
progress() {
	read -r vm 2>/dev/null </run/hapair/migrating || return 0
	timeout 10 virsh -q -c qemu:///system domjobinfo --rawstats "$vm" 2>/dev/null | awk '
		{ value[$1] = $2 }
		END { printf "%.0f %.0f %.0f\n", value["memory_processed:"], value["memory_remaining:"], value["memory_bps:"] }'
}
