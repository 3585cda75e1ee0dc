# shellcheck shell=sh
# Presses the power button of every guest here, and waits $1 seconds at most for those that can still write to their disks.
done=/run/hapair-guests-shut

running() {
	if [ -e /proc/xen/capabilities ]; then
		timeout 20 xl list | awk 'NR > 1 && $2 != 0 { print $1 }'
	else
		timeout 20 virsh -q list --name --state-running
	fi 2>/dev/null | grep .
}

# DRBD's flag "s" says that it has suspended all I/O of a device.
all_frozen() {
	grep -qs ' ro:Primary/' /proc/drbd && ! grep ' ro:Primary/' /proc/drbd | grep -qv ' [ABC] s'
}

apply() {
	end=$(($(date +%s) + $1))
	# Again and again: a guest that is booting misses it.
	while guests=$(running) && ! all_frozen && [ "$(date +%s)" -lt $end ]; do
		for guest in $guests; do
			if [ -e /proc/xen/capabilities ]; then timeout 20 xl shutdown -F "$guest"; else timeout 20 virsh -q shutdown "$guest"; fi
		done >/dev/null 2>&1
		sleep 5
	done
	: >$done
}

check() {
	[ -e $done ]
}
