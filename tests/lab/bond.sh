# shellcheck shell=sh disable=SC2154
# For a scenario or a bench to source: a bond for the cluster link. The pair keeps it afterwards.

# The machines have no card to spare, so they get one on the wire of the second link.
add_spare_cards() {
	for node in 1 2; do
		on $node 'grep -q spare /etc/network/interfaces || {
			sed -i "1i auto spare\niface spare inet manual\n    pre-up ip link set vec1 up\n    pre-up ip link add spare link vec1 type macvlan\n" /etc/network/interfaces
			ifup spare; }' </dev/null
	done
}

use_bond() {
	! grep -q '^bonds:.*bond0' "$answers" || return 0
	add_spare_cards
	section bonds '[{ name: bond0, members: [vec0, spare] }]'
	hapair install
	pause=5 within 300 "a healthy pair" is_healthy
}

# cable CARD down|up: their kernel knows no carrier, so both ends are told.
cable() {
	on 1 "ip link set $1 $2" </dev/null &
	on 2 "ip link set $1 $2" </dev/null
	wait $!
}

uses() { on 1 "grep -qx $1 /sys/class/net/bond0/bonding/active_slave" && on 2 "grep -qx $1 /sys/class/net/bond0/bonding/active_slave"; }
