# shellcheck shell=sh
# On a node whose disk has failed. LVM can't remove the devices of a pool that it no longer finds, and they keep a new pool from being made.
export LVM_SUPPRESS_FD_WARNINGS=1

check() {
	dmsetup info -c --noheadings -o name -S vg_name=hapair | grep -q '^hapair-' || return 0
	vgs hapair >/dev/null 2>&1 && state=$(dmsetup status hapair-pool-tpool) || return 1
	case $state in *Fail* | *Error* | *needs_check*) return 1 ;; esac
}

apply() {
	# DRBD notices the failure only at a write. It refuses to detach the last good copy of a VM that runs.
	sed -n 's/^ *\([0-9]*\): cs:.* ds:[^D].*/\1/p' /proc/drbd | while read -r minor; do
		! grep -qs " minor $minor;" /etc/drbd.d/vm-*.res || drbdsetup detach "$minor" || exit
	done || exit
	# Each pass removes one layer: the volumes, the pool, and its data and metadata.
	for _ in 1 2 3 4; do dmsetup remove -S vg_name=hapair 2>/dev/null; done
	udevadm settle
	check || { echo "something still uses the old pool: dmsetup info -c shows what is open" >&2 && exit 1; }
	rm -rf /dev/hapair
}
