# Comes after device.sh. Makes the volumes of $2, a clone of $1, in the run $3; $4 is the peer, $5 the label of a snapshot, if any; then
# SOURCE VOLUME of each. With the tag hapair-new, a volume gets new DRBD metadata and counts as equal to the peer's; with
# hapair-cloning it is refused.
check() { grep -qsxF "$3" "/run/hapair/cloned-$2"; }

on_both() {
	sh -ec "$1" 8>&- &
	ssh -n -o BatchMode=yes -o ConnectTimeout=15 -o ServerAliveInterval=5 "root@$peer" "set -e; $1" 8>&-
	there=$?
	wait $! && [ $there = 0 ]
}

clear_unused() {
	on_both "lvremove -q -y -S 'vg_name=hapair && lv_name=~\"^vm-${new}([+]|\$)\" && lv_tags={hapair-new || hapair-cloning}'"
}

# Nothing is written meanwhile, and both copies are equal.
stands_still() {
	! drbdadm dstate "vm-$vm" | grep -qvx UpToDate/UpToDate || return 1
	if runs_here "$vm"; then
		grep -q "<domstatus state='paused'" "/run/libvirt/qemu/$vm.xml"
	else
		! drbdadm role "vm-$vm" | grep -q Primary
	fi
}

go_on() {
	[ -z "$paused" ] || libvirt resume --domain "$vm"
	[ -z "$frozen" ] || libvirt domfsthaw --domain "$vm"
	systemctl -q stop "hapair-wake-$vm.timer" 2>/dev/null 8>&-
	paused='' frozen=''
}

# For the case that this script is killed, or that the peer keeps it waiting.
wake_later() {
	systemctl -q stop "hapair-wake-$vm.timer" 2>/dev/null 8>&-
	virsh="virsh -q -c qemu:///system"
	systemd-run -q --collect --unit "hapair-wake-$vm" --on-active=60 --timer-property=AccuracySec=1s \
		sh -c "$virsh resume --domain $vm; $virsh domfsthaw --domain $vm; :" 8>&-
}

apply() {
	vm=$1 new=$2 run=$3 peer=$4 label=$5 paused='' frozen='' take='' volumes=''
	shift 5
	[ -n "$label" ] && tags= || tags='--addtag hapair-new'
	while [ $# -ge 2 ]; do
		take="${take}lvcreate -q -s -kn $tags --addtag hapair-cloning -n $2 hapair/$1; " volumes="$volumes hapair/$2"
		shift 2
	done
	finish="lvchange -q --deltag hapair-cloning $volumes"
	clear_unused || exit 1
	trap 'go_on; clear_unused' EXIT
	trap 'exit 1' HUP INT TERM
	if [ -n "$label" ]; then
		sh -ec "$take$finish" || exit 1
	else
		keep_here "$vm"
		if runs_here "$vm" && ! stands_still; then
			wake_later || exit 1
			frozen=$(libvirt domfsfreeze --domain "$vm" >/dev/null 2>&1 && echo yes)
			# So that `hapair status` does not take it for a fault.
			date +%s >"/run/hapair/backup-paused-$vm"
			paused=yes
			libvirt suspend --domain "$vm" || exit 1
		fi
		{ stands_still && on_both "$take" && stands_still; } || { echo "$vm or its mirror has changed meanwhile: try again" >&2 && exit 1; }
		go_on
		on_both "$finish" || exit 1
	fi
	trap - EXIT
	mkdir -p /run/hapair && echo "$run" >"/run/hapair/cloned-$new"
}
