# Ubuntu 24.04 (noble): like Debian 12. Xen and most agents are in the component universe, which must be among its package sources.
# docs/platforms.md says which of these names are confirmed by a source.
id: ubuntu-24.04
title: Ubuntu 24.04 (noble)
os: ubuntu
release: "24.04"
proved: not rehearsed; shares Debian's tests
like: debian-12

qemu:
  machine_version: "8.2"

advice:
  kernel: apt-get install linux-modules-extra-$(uname -r)
  # Shown before an install changes anything.
  unproved: hapair was never run on Ubuntu 24.04; what it does there is what it does on Debian 12, with Ubuntu's names of packages

packages:
  # Xen, VirtualDomain and Filesystem are in resource-agents-extra. fence_legacy, which runs external/ipmi, needs python3-pacemaker.
  cluster: corosync pacemaker pacemaker-cli-utils python3-pacemaker resource-agents-base resource-agents-extra cluster-glue
  fencing_agent: fence-agents-base fence-agents-extra
  fencing_levels: ipmitool fence-agents-base fence-agents-extra
