# Keeps everything stopped by a standby of the nodes "$@" that ends with their reboot. stop-all-resources would outlast it, and no VM
# would start by itself when the power is back.
in_standby() {
	state=$(crm_mon -1 --output-as=xml) || return 1
	for node; do
		# One that has left since hapair looked can start nothing, and the cluster keeps no such standby for it.
		printf '%s\n' "$state" | grep -F "<node name=\"$node\" " | grep -q ' online="false"' && continue
		[ "$(crm_attribute --node "$node" --name standby --lifetime reboot --query --quiet 2>/dev/null)" = on ] || return 1
	done
}

# The stop-all-resources of ups_hold.sh stays until the battery has been charged.
waits_for_battery() {
	cibadmin -Q --xpath "//nvpair[@id='hapair-ups-hold']" >/dev/null 2>&1
}

apply() {
	for node; do crm_attribute --node "$node" --name standby --lifetime reboot --update on || exit 1; done
	tries=0
	until in_standby "$@"; do
		tries=$((tries + 1))
		[ $tries -le 60 ] || { echo "the cluster has not recorded the standby" >&2; exit 1; }
		sleep 1
	done
	waits_for_battery || crm_attribute --name stop-all-resources --delete
}

check() {
	in_standby "$@" || return 1
	waits_for_battery || [ "$(crm_attribute --name stop-all-resources --query --quiet --default false)" = false ]
}
