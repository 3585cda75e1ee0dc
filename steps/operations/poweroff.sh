# Powers this node off as soon as the run has released its lock, or after a minute. hapair itself may be running here.
# "$@" are options for systemctl.
apply() {
	# With options it may still hang in its sync, on a frozen mirror; then the kernel is told directly.
	# shellcheck disable=SC2016
	systemd-run --quiet --collect --unit hapair-poweroff sh -c \
		'for _ in $(seq 60); do [ -e /var/lib/hapair/lock ] || break; sleep 1; done; sync -f / /var & sleep 3
		[ $# = 0 ] || { sleep 20; echo o >/proc/sysrq-trigger; } & systemctl poweroff "$@"; wait' sh "$@"
}

check() {
	systemctl is-active --quiet hapair-poweroff
}
