# shellcheck shell=sh disable=SC2016,SC2154
# The requests to Proxmox VE. A guest is named by its number.

list() { all=$(qm list) && echo "$all" | awk 'NR > 1 { print $1, $2 }'; }
config() { qm config "$1" --current && { ! grep -qsx "vm: *$1" /etc/pve/ha/resources.cfg || echo 'ha: 1'; }; }
state() { info=$(qm status "$1") && case $info in *stopped*) echo off ;; *) echo running ;; esac }
size() { path=$(open "$2") && qemu-img info -U -f "$3" "$path" | sed -n 's/^virtual size: .*(\([0-9]*\) bytes)$/\1/p'; }
# The volumes of a guest that is off may be inactive.
open() {
	perl -MPVE::Storage -e 'my $all = PVE::Storage::config(); PVE::Storage::activate_volumes($all, [$ARGV[0]]);
		print scalar PVE::Storage::path($all, $ARGV[0]), "\n"' "$1"
}
# Its rollback starts a new QEMU.
has_snapshots() { false; }

# The socket takes one client at a time, so it is held for one command only.
qmp() {
	perl -MIO::Socket::UNIX -e 'alarm 60; my $qemu = IO::Socket::UNIX->new("/var/run/qemu-server/$ARGV[0].qmp") or die "QEMU does not answer: $!\n";
		for my $command (q({"execute": "qmp_capabilities"}), $ARGV[1]) {
			print $qemu $command; do { defined($_ = <$qemu>) or die "QEMU has ended\n" } until /^\{"(return|error)"/ }
		print' "$1" "$2"
}
folder() { mkdir -p "$own/$1" && echo "$own/$1"; }

is_disabled() { [ -e "$own/$1.moved" ] && qm config "$1" | grep -qx 'lock: migrate'; }
disable() { is_disabled "$1" || { mkdir -p "$own" && : >"$own/$1.moved" && qm set "$1" --lock migrate; }; }

# shut_down GUEST SECONDS: qm waits for the guest, which hapair does itself. If qm fails, `refusal` prints why.
shut_down() {
	mkdir -p "$own" && rm -f "$own/$1.refusal" || return
	# Proxmox VE 7 asks only the guest agent if one is configured, even if none runs.
	if qm config "$1" --current | grep -Eiq '^agent: (.*enabled=)?(1|on|yes|true)' && ! qm guest cmd "$1" ping >/dev/null 2>&1; then
		qmp "$1" '{"execute": "system_powerdown"}'
		return
	fi
	setsid sh -c 'said=$(qm shutdown "$1" --skiplock --keepActive --timeout "$2" 2>&1) || echo "${said:-qm has failed}" >"$3"' \
		sh "$1" "$2" "$own/$1.refusal" </dev/null >/dev/null 2>&1 &
}
refusal() { [ ! -e "$own/$1.refusal" ] || cat "$own/$1.refusal"; }
