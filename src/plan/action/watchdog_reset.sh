# shellcheck shell=sh
# $1 the watchdog, $2 its timeout. The record is "DEVICE BOOT-ID STATE": a node that finds `armed` with another boot id has been reset.
record=/var/lib/hapair/watchdog-test
read -r boot </proc/sys/kernel/random/boot_id
device=$1

note() { echo "$device $boot $1" >$record.new && sync $record.new && mv $record.new $record && sync "${record%/*}"; }

look() {
	echo "$boot"
	cat $record 2>/dev/null || echo
	! systemctl is-enabled --quiet sbd 2>/dev/null || echo enabled
	! systemctl is-active --quiet hapair-watchdog-test || echo running
	! grep -qs Primary /proc/drbd || echo guests
}

# In a unit of its own: a test that fails has to put everything back, whatever becomes of hapair. Its program is on standard input.
begin() {
	mkdir -p "${record%/*}" /run/hapair && cat >/run/hapair/watchdog-test && note begun &&
		systemd-run --quiet --collect --unit=hapair-watchdog-test sh /run/hapair/watchdog-test "$@"
}

# SBD can only start together with the cluster, so it is enabled for the boot that follows.
test_reset() {
	stopped=
	for unit in pacemaker corosync hapair-drbd; do
		! systemctl is-active --quiet $unit || { stopped="$unit $stopped" && systemctl stop $unit; }
	done
	if systemctl unmask sbd && systemctl enable sbd && sync; then
		# GRUB does not replay a journal, and only a freeze empties that.
		perl -e 'open(my $boot, "<", "/boot") or exit; ioctl($boot, 0xC0045877, 0) and ioctl($boot, 0xC0045878, 0)'
		note armed && sbd -w "$1" -1 "$2" test-watchdog </dev/null
	fi
	# sbd leaves it running, and one that is merely slow would reset the node after it has rejoined.
	printf V >"$1"
	note failed
	systemctl disable sbd
	for unit in $stopped; do systemctl start "$unit"; done
}
