#!/bin/sh
# Written by hapair. Package scripts ask this before they stop or restart a service (invoke-rc.d(8)); systemctl does not.
#
# A restart of the cluster moves all VMs away, or stops them if the peer can't take over; a node that is alone then waits for its peer.
# So while Pacemaker runs, the old daemons keep running until the next reboot. Exit code 101 means "not allowed".
[ "$1" != --quiet ] || shift
case ${1%.service} in corosync | corosync-qdevice | pacemaker | sbd | drbd | o2cb | ocfs2 | strongswan) ;; *) exit 0 ;; esac
case $2 in *stop* | *restart* | *force-reload*) ;; *) exit 0 ;; esac
pidof pacemakerd >/dev/null || exit 0
echo "hapair: $1 is left running; to use the new version, reboot this node in standby" >&2
exit 101
