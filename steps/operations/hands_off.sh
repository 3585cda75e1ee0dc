# shellcheck shell=sh
# Puts this node into maintenance until its next boot. A cluster that does not answer starts nothing either.
done=/run/hapair-hands-off

apply() {
	timeout 20 crm_attribute --node "$(uname -n)" --name maintenance --lifetime reboot --update on
	: >$done
}

check() {
	[ -e $done ]
}
