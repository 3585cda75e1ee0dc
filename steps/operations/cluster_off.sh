# Stops the cluster on this node, and keeps packages and the next boot from starting it.
apply() {
	systemctl stop pacemaker corosync && systemctl mask --quiet pacemaker corosync
}

check() {
	[ "$(readlink /etc/systemd/system/pacemaker.service /etc/systemd/system/corosync.service | grep -c /dev/null)" = 2 ] &&
		! pidof pacemakerd corosync >/dev/null
}
