# shellcheck shell=sh disable=SC2154
# The requests to a host with libvirt. A guest is named by its UUID.
export LIBVIRT_DEFAULT_URI=qemu:///system

list() { virsh -q list --all --uuid --name; }
config() { if is_disabled "$1"; then cat "$own/$1.xml"; else virsh dumpxml --inactive --security-info "$1"; fi; }
live_config() { virsh dumpxml "$1"; }
state() {
	info=$(virsh dominfo "$1") || return
	case $info in *'Managed save:   yes'*) echo suspended ;; *'State:          shut off'*) echo off ;; *) echo running ;; esac
}
size() { info=$(virsh domblkinfo "$1" "$2") && echo "$info" | sed -n 's/^Capacity: *//p'; }
# Going back to one changes a disk behind the back of QEMU's bitmaps.
has_snapshots() { virsh snapshot-list --name --internal "$1" | grep -q .; }

qmp() { virsh qemu-monitor-command "$1" "$2"; }
# The one that AppArmor and SELinux let this QEMU use.
folder() { ls -d "/var/lib/libvirt/qemu/domain-$(virsh domid "$1" | head -n 1)"-*; }

# QEMU does not start with an option that it does not know, and names it.
is_disabled() { virsh dumpxml --inactive "$1" | grep -q -e -moved-by-hapair; }
disable() {
	! is_disabled "$1" || return 0
	option='<commandline xmlns="http://libvirt.org/schemas/domain/qemu/1.0"><arg value="-moved-by-hapair"/></commandline>'
	mkdir -p "$own" && virsh dumpxml --inactive --security-info "$1" >"$own/$1.xml" && sync "$own/$1.xml" "$own" &&
		sed "s|^</domain>|$option&|" "$own/$1.xml" | virsh -q define /dev/stdin
}
shut_down() { virsh -q shutdown "$1"; }
