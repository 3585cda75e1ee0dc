# shellcheck shell=sh
# Comes after apt.sh. dpkg would find a full file system only half way, on a node that is drained.

# require_room FOLDER KIB
require_room() {
	free=$(df -Pk "$1" | awk 'NR == 2 { print $4 }')
	[ "$free" -lt "$2" ] || return 0
	echo "the update needs $(($2 / 1024)) MiB in $1, which has $((free / 1024)) MiB left; no node was drained." \
		"Make room, and run it again: apt-get autoremove offers the kernels that are no longer needed" >&2
	return 1
}

has_room() {
	# A package that is upgraded has its old version in brackets, and takes about the room that it had.
	new=$(upgrade --simulate | sed -n 's/^Inst \([^ ]*\) (.*/\1/p')
	# shellcheck disable=SC2086 # Names.
	size=$([ -z "$new" ] || apt-cache show --no-all-versions $new | awk '$1 == "Installed-Size:" { sum += $2 } END { print sum + 0 }')
	require_room /usr $((${size:-0} + 102400)) || return
	case $new in *linux-image-[0-9]*) ;; *) return 0 ;; esac
	# A RAM disk is rebuilt beside the old one.
	largest() { find /boot -maxdepth 1 -name "$1-*" -printf '%k\n' | sort -n | tail -n 1; }
	kernel=$(largest vmlinuz) initrd=$(largest initrd.img)
	require_room /boot $((${kernel:-0} + 2 * ${initrd:-0}))
}
