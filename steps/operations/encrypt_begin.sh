# shellcheck shell=sh
# Puts dm-crypt below each device of the pools that is not encrypted yet. The VMs use the peer's copy meanwhile.
export LVM_SUPPRESS_FD_WARNINGS=1

plain_devices() { hapair-crypt state | sed -n 's/^plain //p'; }

# shrink DEVICE MIB OPTION...: keeps LVM away from the last MiB of a device.
shrink() {
	size=$(($(blockdev --getsize64 "$1") - ($2 << 20))) device=$1
	shift 2
	pvresize -q -y "$@" --setphysicalvolumesize "${size}b" "$device" >/dev/null 2>&1
}

# The MiB by which the data is shifted. A larger shift takes fewer steps.
shift_of() {
	for mib in 32 16 8; do ! shrink "$1" $mib --test || { echo $mib && return; }; done
	echo "the last 8 MiB of $1 are in use, and the LUKS header needs them: add a disk to the pool, and move these extents there with pvmove" >&2
	return 1
}

detach() {
	# shellcheck disable=SC2013 # Numbers.
	for minor in $(grep -shB 1 "/dev/$1/" /etc/drbd.d/vm-*.res | sed -n 's/.* minor \([0-9]*\);/\1/p'); do
		case $(sed -n "s/^ *$minor: cs:.* ds:\([^ ]*\).*/\1/p" /proc/drbd) in
		'' | Diskless/*) ;;
		*/UpToDate) drbdsetup detach "$minor" || return ;;
		*) echo "the peer has no current copy of /dev/drbd$minor" >&2 && return 1 ;;
		esac
	done
}

apply() {
	trap '' HUP
	hapair-crypt test || exit
	for plain in $(plain_devices); do shift_of "$plain" >/dev/null || exit; done
	# Whatever happens, the node gets its copies back.
	trap hapair-mirrors EXIT
	for plain in $(plain_devices); do
		group=$(pvs --noheadings -o vg_name "$plain" | tr -d ' ') mib=$(shift_of "$plain")
		shrink "$plain" "$mib" && detach "$group" && udevadm settle || exit
		vgchange -q -a n "$group" || { echo "something uses a volume of $group, such as a backup: try again later" >&2 && exit 1; }
		hapair-crypt begin "$plain" "$mib" || exit
	done
}

check() {
	hapair-crypt is-unlocked && [ -z "$(plain_devices)" ] || return
	# An interrupted run may have left the copies detached.
	! grep -qs ' ds:Diskless/' /proc/drbd
}
