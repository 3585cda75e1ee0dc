# shellcheck shell=sh
# Right before a node with encrypted disks reboots. A node that can't unlock them would stay out of the cluster.

check() { [ ! -e /etc/hapair/disk-key.jwe ] || hapair-crypt test >/dev/null 2>&1; }

apply() {
	hapair-crypt test && return
	echo "this node would not unlock its disks, so it is not rebooted; hapair status says what to do" >&2
	exit 1
}
