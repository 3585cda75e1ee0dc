# Comes after locate.sh. Moves the VM $1 to the node $2, away from $3. $4 tells this run from others.
#
# The VM is banned from its node, not called to the other one: with a stickiness of INFINITY (the tutorial's) it would stay, even if the
# other node had a score of INFINITY too. The ban must not outlast the move, or the VM would have nowhere to go later.
apply() {
	trap '' HUP

	# If anything keeps the VM off the target, the ban would stop it. So the scheduler is asked first, with a copy of the CIB.
	copy=$(mktemp) || exit 1
	trap 'rm -f "$copy"' EXIT
	cibadmin -Q >"$copy" && CIB_file=$copy crm_resource --quiet --resource "$1" --ban --node "$3" || exit 1
	actions=$(crm_simulate --xml-file "$copy" --run) || exit 1
	if printf '%s\n' "$actions" | tr -s ' ' | grep -qF "* Stop $1 "; then
		echo "the cluster would stop $1, because it can't run on $2 now; nothing was changed, and hapair status says why" >&2
		exit 1
	fi

	# The ban expires by itself, in case this node dies. A large guest may need longer, so it is renewed after each timeout (124).
	moved=124 rounds=0 earlier=$(failed_migrations "$1")
	while [ $moved -eq 124 ] && [ $rounds -lt 12 ]; do
		rounds=$((rounds + 1))
		crm_resource --resource "$1" --ban --node "$3" --lifetime PT1H && crm_resource --wait --timeout=3300s
		moved=$?
	done
	# With failback it leaves again as soon as the ban is lifted, perhaps before the check.
	if runs_on "$1" "$2"; then mkdir -p /run/hapair && echo "$4" >"/run/hapair/arrived-$1"; fi
	# This removes only the constraints of crm_resource itself, never that of DRBD's fence handler.
	crm_resource --resource "$1" --clear || exit 1
	# Pacemaker answers a failed migration with a stop and a start, so the VM arrives all the same.
	if failed_migrations "$1" | grep -qvxF -e "$earlier"; then
		echo "the live migration of $1 has failed, so the cluster has stopped the guest and started it again; hapair status says why" >&2
		exit 1
	fi
	exit $moved
}

failed_migrations() {
	cibadmin -Q -A "//lrm_resource[@id='$1']/lrm_rsc_op[starts-with(@operation,'migrate_')][@rc-code!='0']" 2>/dev/null |
		grep -o 'transition-key="[^"]*"'
}

check() {
	grep -qsxF "$4" "/run/hapair/arrived-$1" || runs_on "$1" "$2"
}

# Only libvirt has figures, and only on the node that sends.
progress() {
	timeout 10 virsh -q -c qemu:///system domjobinfo --rawstats "$1" 2>/dev/null | awk '
		{ value[$1] = $2 }
		END { printf "%.0f %.0f %.0f\n", value["memory_processed:"], value["memory_remaining:"], value["memory_bps:"] }'
}
