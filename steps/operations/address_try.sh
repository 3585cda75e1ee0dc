# shellcheck shell=sh disable=SC2154
# Comes after address.sh. Gives this node its new addresses beside the old ones, for the run $1. No file changes, and a timer takes it
# all back after three minutes.
undo=/run/hapair-address-trial

refuse() { echo "$*" >&2 && exit 1; }

try() {
	! is_saved "$new" || return 0
	{ [ -n "$card" ] && is_saved "$old"; } || refuse "$old is not a static address in this node's files; give the node $new yourself, and continue"
	[ "$prefix" = "$old_prefix" ] || is_saved "$old/$old_prefix" || refuse "write $old/$old_prefix in this node's files, instead of a netmask"
	! has "$new" || return 0
	# A machine answers ARP even if it drops pings.
	ip neighbour flush to "$new"
	ping -q -r -I "$card" -c 2 -i 0.3 -W 1 "$new" >/dev/null 2>&1
	owner=$(ip neighbour show to "$new" dev "$card" | sed -n 's/.*lladdr \([^ ]*\).*/\1/p')
	[ -z "$owner" ] || refuse "the address $new is in use: the machine with the MAC address $owner has it"
	echo "ip address delete $new/$prefix dev $card" >>$undo
	ip address add "$new/$prefix" dev "$card" || exit 1
	[ "${gateway:-$old_gateway}" != "$old_gateway" ] || return 0
	[ -n "$old_gateway" ] || refuse "$card has no gateway that $gateway could replace; add it to this node's files yourself"
	ping -q -c 2 -i 0.3 -W 2 "$gateway" >/dev/null 2>&1
	ip neighbour show to "$gateway" | grep -q lladdr || refuse "the gateway $gateway does not answer"
	echo "ip route replace default via $old_gateway dev $card" >>$undo
	ip route replace default via "$gateway" dev "$card"
}

apply() {
	systemctl stop hapair-address-trial.timer 2>/dev/null
	systemd-run --quiet --collect --unit=hapair-address-trial --on-active=180 --timer-property=AccuracySec=1s sh -c "sh $undo; rm $undo" &&
		each try "$@" && echo "# $1" >>$undo
}

check() { grep -qsx "# $1" $undo; }
