# Tells the KVM guest $1 the size of the DRBD device with the minor number $2.
apply() {
	virsh -q -c qemu:///system blockresize "$1" "/dev/drbd$2" "$(($(cat "/sys/block/drbd$2/size") / 2))"
}

check() {
	now=$(virsh -q -c qemu:///system domblkinfo "$1" "/dev/drbd$2" 2>/dev/null | sed -n 's/^Capacity: *//p')
	read -r sectors <"/sys/block/drbd$2/size"
	[ -z "$now" ] || [ "$now" -ge $((sectors * 512)) ]
}
