# Powers this node off as soon as the run has released its lock, or after a minute. hapair itself may be running here.
apply() {
	# shellcheck disable=SC2016
	systemd-run --quiet --collect --unit hapair-poweroff sh -c \
		'for _ in $(seq 60); do [ -e /var/lib/hapair/lock ] || break; sleep 1; done; sleep 3; systemctl poweroff'
}

check() {
	systemctl is-active --quiet hapair-poweroff
}
