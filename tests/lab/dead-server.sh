# shellcheck shell=sh disable=SC2034,SC2154
# For the scenarios in which a server dies. The guest vm01 is on node1, and `web` on node2; both write numbered records.

now() { date +%s; }
runs_on() { on "$1" "test -e /run/libvirt/qemu/$2.pid"; }
is_fenced() { on "$((3 - $1))" 'crm_mon -1' | grep -q "OFFLINE: \[ node$1 \]"; }
has_noted() { on "$1" "test -e $2"; }

add_web() {
	hapair vm add web --memory 128M --disk 32M --bridge br0 --mac 02:68:61:70:ff:02 --prefer node2
	record=5000
	arrange
}

# The soak's own records for vm01 have lower numbers.
write_record() {
	record=$((record + 1))
	within "${2:-200}" "a record of guest $1" ask "$1" "write $record" >/dev/null
	echo "record $record" >>"$work/records-$1"
}
has_all_records() { for guest in 1 2; do has_records $guest "$work/records-$guest" 6000; done; }

# Waits for a healthy pair, to which no command has led, and moves each guest to its node.
arrange() {
	pause=5 within 600 "a healthy pair" is_healthy
	runs_on 1 vm01 || hapair vm move vm01 node1
	runs_on 2 web || hapair vm move web node2
	web=$(guest_boot 2)
	write_record 1
	write_record 2
}

# lose HOW: node1 is lost with `unplug` or `power-off`. Sets `lost`, the time.
lose() {
	switch "$1 1"
	lost=$(now)
	forget
}

# Sets `seconds`: from the time $1 until the guest's QEMU runs on node2.
await_failover() {
	# One command, because a login twice a second takes an eighth of the survivor's only processor.
	on 2 'timeout 300 sh -c "until [ -e /run/libvirt/qemu/vm01.pid ]; do sleep 0.5; done"' || fail "gave up waiting for vm01 on node2"
	seconds=$(($(now) - $1))
}

# Node1 comes back, and catches up by itself.
repair() {
	switch 'power-on 1'
	old=$web
	arrange
	[ "$web" = "$old" ] || fail "web was restarted"
	has_all_records
	shown "node1 is back: the pair is healthy without a command, web was never restarted, and both guests have all records"
}
