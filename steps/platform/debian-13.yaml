# Debian 13 (trixie): like Debian 12, with Xen 4.20, Pacemaker 3.0 and OCFS2's tools 1.8.8 under the same names.
id: debian-13
title: Debian 13 (trixie)
os: debian
release: "13"
proved: the whole rehearsal on two User-Mode Linux machines, with every method of fencing; with KVM on two emulated machines; not with Xen
like: debian-12

# For `hapair update --release`: the platform before this one, and the names of both in apt's sources.
upgrade:
  from: debian-12
  old_suite: bookworm
  suite: trixie

image:
  suite: trixie

qemu:
  machine_version: "10.0"

paths:
  uefi_secure_variables: /usr/local/share/hapair/OVMF_VARS_4M.ms.fd    # generated from the two values below
  uefi_variables_2011: /usr/share/OVMF/OVMF_VARS_4M.ms.fd
  uefi_certificates: /usr/lib/python3/dist-packages/virt/firmware/certs

choices:
  uefi_certificates: added
  fence_handler: translated       # drbd-utils 9.22 can't read the CIB of Pacemaker 2.1.7 and later

# Pacemaker runs external/* through a program that needs python3-pacemaker, but only recommends that package.
packages:
  secure_boot: python3-virt-firmware
  spice: qemu-system-modules-spice
  fencing_ssh: at python3-pacemaker
  fencing_ipmi: ipmitool python3-pacemaker
  fencing_sbd: sbd python3-pacemaker
  fencing_agent: fence-agents-all
  fencing_levels: ipmitool fence-agents-all python3-pacemaker
