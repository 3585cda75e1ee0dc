# shellcheck shell=sh
# On the node that stays, right before its peer $1 goes down: the drain may have taken hours.
obstacle() {
	if grep -qs '^ *model: net' /etc/corosync/corosync.conf && ! corosync-qdevice-tool -s 2>/dev/null | grep -qE '^State:\s+Connected'; then
		echo "this node lacks the witness's vote"
	elif grep -s ' ro:Primary/' /proc/drbd | grep -v ' ds:UpToDate/' | grep -q /UpToDate; then
		echo "a copy on this node is not up to date"
	fi
}

apply() {
	for _ in $(seq 60); do
		why=$(obstacle)
		[ -n "$why" ] || return 0
		sleep 2
	done
	echo "$why, so it would lose its VMs without $1, which stays up and in standby; hapair status says what to do" >&2
	exit 1
}

check() {
	[ -z "$(obstacle)" ]
}
