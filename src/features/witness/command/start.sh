#!/bin/sh
# The first process of the witness's container.
set -eu
mkdir -p /run/sshd
install -d -o coroqnetd -g coroqnetd -m 770 /run/corosync-qnetd
# These are left if the NAS has lost its power.
rm -f /run/corosync-qnetd/*
ssh-keygen -l -f /etc/ssh/ssh_host_ed25519_key.pub
/usr/sbin/sshd -p 2222 -o PasswordAuthentication=no -o AllowTcpForwarding=no
exec setpriv --reuid=coroqnetd --regid=coroqnetd --clear-groups corosync-qnetd -f
