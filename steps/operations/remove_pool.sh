# shellcheck shell=sh
# Removes the volume group $1, if it has nothing but its thin pool and the snapshots of the last backups.
export LVM_SUPPRESS_FD_WARNINGS=1

apply() {
	volumes=$(lvs --noheadings -o lv_name "$1") || exit
	for volume in $volumes; do
		case $volume in pool | _backup+*) ;; *) echo "$1 has the volume $volume: nothing was removed" >&2 && exit 1 ;; esac
	done
	devices=$(pvs --noheadings -o pv_name -S "vg_name=$1") && vgremove -q -f -y "$1" || exit
	for device in $devices; do
		pvremove -q "$device" || exit
		case $device in /dev/mapper/luks-*) hapair-crypt erase "$device" || exit ;; esac
	done
}

check() { ! vgs "$1" >/dev/null 2>&1; }
