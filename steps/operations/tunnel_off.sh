# shellcheck shell=sh
# Once the SSH exemptions are those of the new addresses, the IPsec policies for the old addresses would block hapair's own logins.
# DRBD is stopped, and the step `link-encryption` blocks clear text again before DRBD starts.
apply() { ip xfrm policy deleteall priority 3000 && systemctl stop strongswan; }

check() {
	[ -e /etc/swanctl/conf.d/hapair.conf ] || return 0
	! systemctl is-active --quiet strongswan && [ -z "$(ip xfrm policy list priority 3000)" ]
}
