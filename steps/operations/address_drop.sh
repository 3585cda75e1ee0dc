# shellcheck shell=sh disable=SC2154
# Comes after address.sh. Takes away the old addresses that are in no file any more, once the answer has got out.
is_done() { [ -z "$card" ] || is_saved "$old"; }

# The kernel may drop a new address in the same network with it, and then its routes.
drop() {
	is_done || systemd-run --quiet --collect sh -c "sleep 1; echo 1 >/proc/sys/net/ipv4/conf/$card/promote_secondaries
		ip address delete $old/$old_prefix dev $card; ip address replace $new/$prefix dev $card
		! systemctl -q is-active systemd-networkd || { ! command -v netplan || netplan generate; networkctl reload; }"
}

apply() { each drop "$@"; }

check() { each is_done "$@"; }
