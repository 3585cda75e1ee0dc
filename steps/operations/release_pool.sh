# shellcheck shell=sh
# On a node where a disk of the volume group $1 has failed. LVM can't remove the devices of a pool that it no longer finds, and they keep a new pool from being made.
export LVM_SUPPRESS_FD_WARNINGS=1

check() {
	dmsetup info -c --noheadings -o name -S "vg_name=$1" | grep -q "^$1-" || return 0
	vgs "$1" >/dev/null 2>&1 && state=$(dmsetup status "$1-pool-tpool") || return 1
	case $state in *Fail* | *Error* | *needs_check*) return 1 ;; esac
}

apply() {
	# DRBD notices the failure only at a write. It refuses to detach the last good copy of a VM that runs.
	sed -n 's/^ *\([0-9]*\): cs:.* ds:[^D].*/\1/p' /proc/drbd | while read -r minor; do
		! grep -shA 1 " minor $minor;" /etc/drbd.d/vm-*.res | grep -qF "/dev/$1/" || drbdsetup detach "$minor" || exit
	done || exit
	# Each pass removes one layer: the volumes, the pool, and its data and metadata.
	for _ in 1 2 3 4; do dmsetup remove -S "vg_name=$1" 2>/dev/null; done
	udevadm settle
	check "$1" || { echo "something still uses the old pool: dmsetup info -c shows what is open" >&2 && exit 1; }
	rm -rf "/dev/${1:?}"
	[ ! -e /etc/hapair/disk-key.jwe ] || hapair-crypt close-unused
}
