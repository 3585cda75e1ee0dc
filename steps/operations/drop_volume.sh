# Gives the DRBD device with the minor number $1 the order $2, as long as its line in /proc/drbd matches $3.
check() { ! grep -q "^ *$1: cs:.*$3" /proc/drbd; }

apply() {
	# udev may have it open, and the peer may be changing its own state.
	for _ in $(seq 30); do
		if check "$@" || drbdsetup "$2" "$1"; then return 0; fi
		sleep 1
	done
	return 1
}
