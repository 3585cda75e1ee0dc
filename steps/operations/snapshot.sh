# Comes after pause.sh. Takes a snapshot of each disk of a VM: $1 is the DRBD resource, $2 `disconnect`, `pause` or nothing; then
# GROUP/VOLUME SNAPSHOT of each.
end() {
	[ "$ended" -eq 0 ] || for volume in $taken; do lvremove -q -y "$volume"; done
	[ -z "$paused" ] || resume_guest "$vm"
	[ "$how" = disconnect ] || return
	drbdadm connect "$resource" || ended=1
	# What the VM has written meanwhile is copied.
	tries=0
	while drbdadm dstate "$resource" | grep -qvx UpToDate/UpToDate && [ $tries -lt 120 ]; do
		tries=$((tries + 1))
		sleep 0.5
	done
}

apply() {
	export LVM_SUPPRESS_FD_WARNINGS=1
	resource=$1 vm=${1#vm-} how=$2
	shift 2
	taken=
	ended=1
	trap 'end; exit $ended' EXIT
	trap 'exit 1' HUP INT TERM
	# What the VM writes to one disk may depend on what it wrote to another, so all snapshots have to be of the same moment. This copy stands
	# still while the VM goes on with the other one; without another copy, the VM stands still.
	case $how in
	disconnect) drbdadm disconnect "$resource" || exit 1 ;;
	pause) keep_here "$vm" && { is_paused "$vm" || pause_guest "$vm"; } || exit 1 ;;
	esac
	while [ $# -ge 2 ]; do
		lvcreate -q -s -kn -n "$2" "$1" || exit 1
		taken="$taken ${1%/*}/$2"
		shift 2
	done
	[ "$how" != pause ] || is_paused "$vm" || { echo "$vm has been resumed meanwhile: try again" >&2 && exit 1; }
	ended=0
}

check() {
	# The last one.
	shift $(($# - 2))
	LVM_SUPPRESS_FD_WARNINGS=1 lvs "${1%/*}/$2" >/dev/null 2>&1
}
