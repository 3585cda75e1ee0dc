# shellcheck shell=sh disable=SC2016,SC2034,SC2154
# For the scenarios about pools and encryption: further disks, a guest that writes meanwhile, and searches for its records.

# add_disk NAME MIB: gives both nodes an empty disk /dev/mapper/NAME, which lies in a file and survives a reboot. The disk starts at
# an offset, because LVM would otherwise find it a second time on the loop device.
add_disk() {
	for node in 1 2; do
		on $node "set -e; [ ! -e /dev/mapper/$1 ] || exit 0
			truncate -s $(($2 + 1))M /var/$1.disk
			printf '%s\n' '#!/bin/sh' 'dmsetup create $1 --table \"0 $(($2 * 2048)) linear \$(losetup -f --show /var/$1.disk) 2048\"' >/var/$1.sh
			printf '%s\n' '[Unit]' 'Before=hapair-unlock.service hapair-drbd.service' '[Service]' Type=oneshot RemainAfterExit=yes \
				'ExecStart=/bin/sh /var/$1.sh' '[Install]' WantedBy=multi-user.target >/etc/systemd/system/disk-$1.service
			systemctl enable --quiet --now disk-$1; sync"
	done
}

# write_to DISK: the guest writes and syncs its next record. The soak's own records have lower numbers.
write_to() {
	record=$(($(cat "$work/last-record" 2>/dev/null || echo 5000) + 1))
	echo $record >"$work/last-record"
	within 300 "a record" ask 1 "write $record $1" >/dev/null
	echo "record $record" >>"$work/records$1"
}
write_record() { write_to ''; }

# keep_writing, stop_writing: the guest writes records in the background between these two.
keep_writing() {
	: >"$work/writing"
	(while [ -e "$work/writing" ]; do write_record && sleep 1; done) &
	writer=$!
}
stop_writing() { rm "$work/writing" && wait "$writer"; }

has_all_records() { has_records 1 "$work/records" 9000; }

await_health() { (pause=5 within 600 "a healthy pair" is_healthy) || fail "$(cat "$work/said")"; }
reports() { in_status 'map { $_->{name} } @{ $_->{troubles} }' | grep -qx "$1"; }

# on_disk NODE DEVICE: the number of the guest's records that can be read from that device.
on_disk() { on "$1" "dd if=$2 iflag=direct bs=4M status=none | tr -d '\\0' | grep -ao 'record [0-9]\\{4\\}' | wc -l"; }

# Records the frames on the cluster link, outside of both nodes.
start_capture() {
	perl -MSocket -e 'socket my $s, 17, SOCK_RAW, 0x300 or die $!; bind $s, pack "SnlSCCa8", 17, 3, $ARGV[0], 0, 0, 0, "" or die $!;
		setsockopt $s, SOL_SOCKET, SO_RCVBUF, 1 << 24; $| = 1; $SIG{TERM} = sub { exit };
		print $frame while defined recv $s, $frame, 1 << 16, 0' "$(ip -o link show cluster1 | cut -d : -f 1)" >"$work/capture" &
	capture=$!
}

# Sets `captured` to the MiB in the capture, and `in_clear` to the number of records in it.
stop_capture() {
	kill "$capture" && wait "$capture"
	captured=$(($(wc -c <"$work/capture") >> 20)) in_clear=$(tr -d '\0' <"$work/capture" | grep -ao 'record [0-9]\{4\}' | wc -l)
	rm "$work/capture"
}
