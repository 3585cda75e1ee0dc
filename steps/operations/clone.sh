# Comes after pause.sh. Makes the volumes of $2, a clone of $1, in the run $3; $4 is the peer and $5 the label of a snapshot, if any; then
# GROUP/SOURCE VOLUME of each. With the tag hapair-new, a volume gets new DRBD metadata and counts as equal to the peer's; with
# hapair-cloning it is refused.
check() { grep -qsxF "$3" "/run/hapair/cloned-$2"; }

on_both() {
	[ -n "$peer" ] || { sh -ec "$1" 8>&-; return; }
	sh -ec "$1" 8>&- &
	ssh -n -o BatchMode=yes -o ConnectTimeout=15 -o ServerAliveInterval=5 "root@$peer" "set -e; $1" 8>&-
	there=$?
	wait $! && [ $there = 0 ]
}

clear_unused() {
	on_both "lvremove -q -y -S 'vg_name=~^hapair && lv_name=~\"^vm-${new}([+]|\$)\" && lv_tags={hapair-new || hapair-cloning}'"
}

# Nothing is written meanwhile, and both copies are equal.
stands_still() {
	! drbdadm dstate "vm-$vm" | grep -qv "^UpToDate/${peer:+UpToDate}" || return 1
	if runs_here "$vm"; then
		is_paused "$vm"
	else
		! drbdadm role "vm-$vm" | grep -q Primary
	fi
}

apply() {
	vm=$1 new=$2 run=$3 peer=$4 label=$5 take='' volumes=''
	shift 5
	[ -n "$label" ] && [ -n "$peer" ] && tags= || tags='--addtag hapair-new'
	while [ $# -ge 2 ]; do
		take="${take}lvcreate -q -s -kn $tags --addtag hapair-cloning -n $2 $1; " volumes="$volumes ${1%/*}/$2"
		shift 2
	done
	finish="lvchange -q --deltag hapair-cloning $volumes"
	clear_unused || exit 1
	trap 'resume_guest "$vm"; clear_unused' EXIT
	trap 'exit 1' HUP INT TERM
	if [ -n "$label" ]; then
		sh -ec "$take$finish" || exit 1
	else
		keep_here "$vm"
		if runs_here "$vm" && ! stands_still; then
			pause_guest "$vm" || exit 1
		fi
		{ stands_still && on_both "$take" && stands_still; } || { echo "$vm or its mirror has changed meanwhile: try again" >&2 && exit 1; }
		resume_guest "$vm"
		on_both "$finish" || exit 1
	fi
	trap - EXIT
	mkdir -p /run/hapair && echo "$run" >"/run/hapair/cloned-$new"
}
