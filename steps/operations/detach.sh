# Comes after device.sh. Detaches the device where the guest runs.
check() { ! has_device "$@"; }

apply() {
	keep_here "$1"
	if check "$@"; then return 0; fi
	case $2 in
	/dev/*)
		# Linux gives up a disk even while it is mounted.
		target=$(libvirt domblklist --domain "$1" | awk -v disk="$2" '$2 == disk { print $1 }')
		mounts=$(libvirt domfsinfo --domain "$1" 2>/dev/null | awk -v disk="$target" '$NF ~ "(^|,)" disk "(,|$)" { printf " %s", $1 }')
		[ -z "$mounts" ] || { echo "$1 has this disk mounted at$mounts: unmount it there, and take it out of /etc/fstab" >&2 && return 1; }
		said=$(libvirt detach-disk --domain "$1" --target "$target" --live 2>&1)
		;;
	*) said=$(libvirt detach-interface --domain "$1" --type bridge --mac "$2" --live 2>&1) ;;
	esac
	for _ in $(seq 60); do
		if check "$@"; then return 0; fi
		sleep 1
	done
	[ -z "$said" ] || echo "$said" >&2
	echo "$1 does not let go of the device, and may still do so later: release it inside the guest, or first run hapair vm stop $1" >&2
	return 1
}
