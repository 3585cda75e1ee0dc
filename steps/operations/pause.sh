# shellcheck shell=sh
# Comes after device.sh. Holds the KVM guest $1 still for its snapshots, with its file systems frozen if it has an agent.
paused='' frozen=''

pause_guest() {
	# For the case that the script is killed, or that the peer keeps it waiting.
	systemctl -q stop "hapair-wake-$1.timer" 2>/dev/null 8>&-
	virsh="virsh -q -c qemu:///system"
	systemd-run -q --collect --unit "hapair-wake-$1" --on-active=60 --timer-property=AccuracySec=1s \
		sh -c "$virsh resume --domain $1; $virsh domfsthaw --domain $1; :" 8>&- || return
	frozen=$(libvirt domfsfreeze --domain "$1" >/dev/null 2>&1 && echo yes)
	# So that `hapair status` does not take it for a fault.
	date +%s >"/run/hapair/backup-paused-$1"
	paused=yes
	libvirt suspend --domain "$1"
}

is_paused() { grep -q "<domstatus state='paused'" "/run/libvirt/qemu/$1.xml"; }

resume_guest() {
	[ -z "$paused" ] || libvirt resume --domain "$1"
	[ -z "$frozen" ] || libvirt domfsthaw --domain "$1"
	systemctl -q stop "hapair-wake-$1.timer" 2>/dev/null 8>&-
	paused='' frozen=''
}
