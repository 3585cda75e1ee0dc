# shellcheck shell=sh
# Takes back stop_all.sh of an earlier attempt, or no VM would start when the power is back. It must not hold up the shutdown.
done=/run/hapair-stop-lifted

apply() {
	# That of ups_hold.sh stays until the battery has been charged.
	timeout 20 cibadmin -Q --xpath "//nvpair[@id='hapair-ups-hold']" >/dev/null 2>&1 ||
		timeout 20 crm_attribute --name stop-all-resources --delete || :
	: >$done
}

check() {
	[ -e $done ]
}
