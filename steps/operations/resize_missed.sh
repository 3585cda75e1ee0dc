# shellcheck shell=sh
# On a node that was down while a disk grew: lets DRBD's volume $2 use all of the logical volume $1, so that it can connect again.
# Nothing tells whether the metadata has moved, and it does no harm to ask again. A node without this disk gets a new one later.
check() { ! LVM_SUPPRESS_FD_WARNINGS=1 lvs "$1" >/dev/null 2>&1; }

apply() { drbdadm -- --assume-peer-has-space resize "$2"; }
