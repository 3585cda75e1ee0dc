# A newer udev may call the network cards otherwise, and the node would boot without a network. A card with a rule of its own has none
# of udev's names.
unpinned() {
	for card in /sys/class/net/en*; do
		name=${card##*/}
		if [ ! -e "$card/device" ] || [ -e "/etc/systemd/network/90-hapair-$name.link" ]; then continue; fi
		if udevadm info -q property "$card" | grep -q '^ID_NET_LINK_FILE=.*/99-default.link'; then echo "$name"; fi
	done
}

apply() {
	mkdir -p /etc/systemd/network
	for name in $(unpinned); do
		# In a bond, a card has its own address only as `permaddr`.
		address=$(ip -o link show dev "$name" | sed -n 's/.* permaddr \([^ ]*\).*/\1/p')
		printf '# Written by hapair before an upgrade to the next release.\n[Match]\nPermanentMACAddress=%s\nType=ether\n\n[Link]\nName=%s\n' \
			"${address:-$(cat "/sys/class/net/$name/address")}" "$name" >"/etc/systemd/network/90-hapair-$name.link" || exit 1
	done
}

check() {
	[ -z "$(unpinned)" ]
}
