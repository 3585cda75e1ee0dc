#!/bin/sh
# On the Secondary: writes to its copy while the guest writes to the other one, with the fencing switched off that would prevent it.
set -e
drbdadm disconnect vm-vm01
drbdadm disk-options --fencing=dont-care vm-vm01
drbdadm primary --force vm-vm01
# Where the guest keeps its records, so that keeping the wrong side shows.
dd if=/dev/urandom of=/dev/drbd1 bs=1M seek=1 count=1 conv=fsync status=none
until drbdadm secondary vm-vm01; do sleep 1; done
drbdadm adjust vm-vm01
