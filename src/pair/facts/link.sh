# Network interfaces: "NAME<tab>MAC<tab>STATE<tab>CARRIER<tab>SPEED<tab>MTU<tab>KIND<tab>lower|-" for each, without starting a process.
attr() {
	value=
	[ -r "$1" ] && { IFS= read -r value <"$1"; } 2>/dev/null
	[ -n "$value" ] || value=-
	return 0
}
# Sets `speed` to that of the slowest working card below the interface $1, which is what one stream can count on. A bridge reports its
# fastest port, which may be a guest's, and a bond the sum.
slowest() {
	if [ -e "$1/device" ]; then
		attr "$1/speed"
		case $value in *[!0-9]* | 0) ;; *) [ "$speed" != - ] && [ "$speed" -le "$value" ] || speed=$value ;; esac
	else
		for lower in "$1"/lower_*; do [ ! -e "$lower" ] || slowest "$lower"; done
	fi
}
for dir in /sys/class/net/*; do
	[ -e "$dir/address" ] || continue
	name=${dir##*/} kind=virtual
	if [ -d "$dir/bridge" ]; then kind=bridge
	elif [ -d "$dir/bonding" ]; then kind=bond
	elif [ -e "/proc/net/vlan/$name" ]; then kind=vlan
	elif [ -d "$dir/wireless" ] || [ -e "$dir/phy80211" ]; then kind=wireless
	elif [ -e "$dir/device" ]; then kind=ethernet
	fi
	attr "$dir/address"; mac=$value
	attr "$dir/operstate"; state=$value
	attr "$dir/carrier"; carrier=$value
	speed=-; slowest "$dir"
	attr "$dir/mtu"; mtu=$value
	role=-
	for upper in "$dir"/upper_*; do [ ! -e "$upper" ] || role=lower; done
	printf '%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n' "$name" "$mac" "$state" "$carrier" "$speed" "$mtu" "$kind" "$role"
done
