# shellcheck shell=sh
# Stops every resource where it is ($1 is `on`), or ends that. It outlasts a reboot, and its id tells it from a person's order.
hold() { cibadmin "$1" --xpath "//nvpair[@id='hapair-ups-hold']" >/dev/null 2>&1; }

apply() {
	[ "$1" = on ] || { hold -D; return; }
	# A `false` would hide it.
	crm_attribute --name stop-all-resources --delete &&
		crm_attribute --name stop-all-resources --id hapair-ups-hold --update true
}

check() {
	if [ "$1" = on ]; then [ "$(crm_attribute --name stop-all-resources --query --quiet --default false)" = true ]; else ! hold -Q; fi
}
