# shellcheck shell=sh
# What decides about the bridge $1 on the interface $2, whose port is $3 (the same, or a VLAN on it). One fact a line; see network.rs.
# For a card that is to get the address $4, all three are that card.
bridge=$1 interface=$2 port=$3 wanted=${4-}
net=/sys/class/net state=/var/lib/hapair/network

# A change that the node is working on.
case $(systemctl is-active hapair-bridge.service 2>/dev/null) in active | activating | deactivating) echo busy ;; esac
if [ -e $state/pending ] || [ -e $state/restoring ]; then echo pending; fi
if grep -qsxF -e "$bridge" $state/pending && [ -e "$state/$bridge/applied" ]; then echo applied; fi
[ ! -e "$state/$bridge/failed" ] || echo "failed $(tr '\n' ' ' <"$state/$bridge/failed")"

if [ -n "$wanted" ]; then
	if ip -o -4 address show to "$wanted" permanent | awk '{ print "permanent", $4; found = 1 } END { exit !found }'; then
		ip -4 route show default | grep -o 'via [0-9.]*' | sed 's/^via/gateway/'
		in_force | xargs -d '\n' grep -hsF -e "$wanted" |
			sed 's/#.*//; /^[[:space:]]*;/d' | grep -qwF -e "$wanted" || echo unsaved
		exit 0
	fi
	# A machine answers ARP even if it drops pings.
	if ip route get "$wanted" 2>/dev/null | grep -q "^$wanted dev $port "; then
		ping -q -c 2 -i 0.3 -W 1 "$wanted" >/dev/null 2>&1
		ip neighbour show to "$wanted" dev "$port" nud reachable nud delay | sed -n 's/.*lladdr \([^ ]*\).*/taken \1/p'
	fi
	[ -L /etc/resolv.conf ] || file resolver-file /etc/resolv.conf
	grep -sE '^(nameserver|search|domain|options)[[:space:]]' /etc/resolv.conf | grep -v '^nameserver 127\.0\.0\.53' | sed 's/^/resolver /'
fi

if [ -e "$net/$port/master" ]; then
	master=$(basename "$(readlink "$net/$port/master")")
	echo "master $master"
	! read -r mode _ 2>/dev/null <"$net/$master/bonding/mode" || echo "bond-mode $mode"
	[ "$master" != "$bridge" ] || exit 0
	[ ! -d "$net/$master/bridge" ] || echo in-bridge
	ip -o -4 address show dev "$master" | awk '{ sub("/.*", "", $4); print "bridge-address", $4 }'
fi
for link in "$net"/*; do
	[ ! -d "$link" ] || [ "$link" = $net/lo ] || echo "link ${link##*/}"
	for upper in "$link"/upper_*; do [ ! -e "$upper" ] || echo "upper ${link##*/} ${upper##*/upper_}"; done
done
[ -d "$net/$interface" ] || exit 0
if [ -d "$net/$interface/bridge" ]; then echo kind bridge
elif [ -e "$net/$interface/phy80211" ]; then echo kind wireless
else echo kind wired; fi
ip -o address show scope global | awk '$3 == "inet" || !/ dynamic / { print "addressed", $2 }'
echo "mtu $(cat "$net/$interface/mtu")"
echo "mac $(cat "$net/$interface/address")"
ip -o -4 address show dev "$port" 2>/dev/null | awk '{ sub("/.*", "", $4); print "address", $4 } / dynamic / { print "dhcp", $4 }'
[ ! -r /proc/net/vlan/config ] || awk 'NR > 2 { gsub(/[|]/, " "); print "vlan", $1, $2, $3 }' /proc/net/vlan/config
! pidof corosync >/dev/null || echo cluster
[ ! -d /etc/cloud/cloud.cfg.d ] || echo cloud-init

if systemctl -q is-active NetworkManager 2>/dev/null; then
	nmcli -t -f DEVICE,STATE device | grep -qxF -e "$interface:unmanaged" || echo network-manager
fi

if command -v ifup >/dev/null && systemctl -q is-enabled networking 2>/dev/null; then interfaces /etc/network/interfaces 0; fi

if systemctl -q is-active systemd-networkd 2>/dev/null; then
	echo networkd
	applied() { # applied KEY INTERFACE
		index=$(cat "$net/$2/ifindex" 2>/dev/null) || return 0
		path=$(sed -n 's/^NETWORK_FILE=//p' "/run/systemd/netif/links/$index" 2>/dev/null)
		file "$1" "$path"
		for folder in /etc /run /usr/lib; do
			[ -z "$path" ] || [ ! -d "$folder/systemd/network/${path##*/}.d" ] || echo "drop-ins $path"
		done
	}
	applied interface-file "$interface"
	applied port-file "$port"
	for path in /etc/systemd/network/*hapair*; do file networkd-own "$path"; done
	if command -v netplan >/dev/null; then
		for path in /lib/netplan/*.yaml /etc/netplan/*.yaml /run/netplan/*.yaml; do file netplan "$path"; done
	fi
fi
exit 0
