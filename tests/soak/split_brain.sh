#!/bin/sh
# On the Secondary: writes to its copy while the guest writes to the other one, with the fencing switched off that would prevent it.
set -e
: "${mirror:?the soak sets it}"
drbdadm disconnect "$mirror"
drbdadm disk-options --fencing=dont-care "$mirror"
drbdadm primary --force "$mirror"
# Where the guest keeps its records, so that keeping the wrong side shows.
dd if=/dev/urandom of="$(drbdadm sh-dev "$mirror/0")" bs=1M seek=1 count=1 conv=fsync status=none
until drbdadm secondary "$mirror"; do sleep 1; done
drbdadm adjust "$mirror"
