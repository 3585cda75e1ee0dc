# Takes back what a shutdown has left if it ended before the nodes "$@" were off.
apply() {
	# Both nodes first, so that each VM starts where it belongs.
	for node; do crm_attribute --node "$node" --name standby --lifetime reboot --delete || exit 1; done
	crm_attribute --name stop-all-resources --delete
}

check() {
	for node; do
		[ "$(crm_attribute --node "$node" --name standby --lifetime reboot --query --quiet 2>/dev/null)" != on ] || exit 1
	done
	[ "$(crm_attribute --name stop-all-resources --query --quiet --default false)" = false ]
}
