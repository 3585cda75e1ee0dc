# Comes after device.sh. Attaches the device, whose XML is $3, where the guest runs.
check() { ! runs_here "$1" || has_device "$@"; }

apply() {
	keep_here "$1"
	if check "$@"; then return 0; fi
	case $2 in /dev/drbd*) drbdsetup primary "${2#/dev/drbd}" || return 1 ;; esac
	printf '%s\n' "$3" | libvirt attach-device --domain "$1" --file /dev/stdin --live && return 0
	# If the guest has just been stopped, this would keep the peer from starting it.
	case $2 in /dev/drbd*) drbdsetup secondary "${2#/dev/drbd}" ;; esac
	echo "$1 gets the device at its next start: hapair vm restart $1" >&2
	return 1
}
