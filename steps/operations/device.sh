# For the KVM guest $1 and its device $2: the path of a disk, or a MAC address.
runs_here() { [ -e "/run/libvirt/qemu/$1.pid" ]; }
has_device() { runs_here "$1" && grep -qF "='$2'" "/run/libvirt/qemu/$1.xml"; }
libvirt() { virsh -q -c qemu:///system "$@" 8>&-; }

# The VM's agent takes this lock for a migration.
keep_here() {
	mkdir -p /run/hapair
	exec 8>"/run/hapair/mend-$1"
	flock 8
}
