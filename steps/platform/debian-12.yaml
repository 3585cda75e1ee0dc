# What is specific to Debian 12 (bookworm). Steps and templates refer to these values as platform.packages.drbd and so on.
# To add another release, add a file here with `like: debian-12` and only what differs.
id: debian-12
title: Debian 12 (bookworm)
os: debian                        # ID and VERSION_ID of /etc/os-release
release: "12"
proved: proved by rehearsal, on User-Mode Linux and on whole virtual machines

messaging: corosync
init: systemd
# Further values that `when:` of a step can test.
choices:
  drbd_module: shipped            # shipped: part of the kernel; built: compiled on the node
  uefi_certificates: shipped      # shipped: Secure Boot trusts what ovmf has enrolled; added: also Microsoft's certificates of 2023
  fence_handler: shipped          # shipped: DRBD's handler works with this Pacemaker; translated: it needs the CIB in an older syntax
  toolstack: xl                   # xl: no daemon, migration through SSH; xend: a daemon with a port of its own
drbd_dialect: "8.4"               # used if no module could be queried; otherwise the loaded module decides

packages:
  partition: fdisk
  bridge: bridge-utils            # for ifupdown
  cloud_init: genisoimage
  hypervisor_xen: xen-system-amd64
  hypervisor_kvm: qemu-system-x86 qemu-utils libvirt-daemon-system libvirt-daemon-driver-qemu libvirt-clients
  drbd: drbd-utils                # the module is part of Debian's kernel
  ocfs2: ocfs2-tools
  lvm: lvm2 thin-provisioning-tools       # lvm2 only recommends the tools that check a thin pool
  cluster: corosync pacemaker pacemaker-cli-utils resource-agents cluster-glue
  # external/ssh uses `at` to reboot the fenced node. external/ipmi comes with cluster-glue. fence-agents is large (35 packages),
  # so it is installed only if one of its agents is used.
  fencing_ssh: at
  fencing_ipmi: ipmitool
  fencing_sbd: sbd
  fencing_agent: fence-agents
  fencing_levels: ipmitool fence-agents
  images: qemu-utils xz-utils zstd bzip2  # for disk images of other hypervisors, compressed or not
  hvm: qemu-system-xen
  spice: qemu-system-common
  tpm: swtpm swtpm-tools
  secure_boot: ""                         # no package has Microsoft's certificates of 2023
  uefi_kvm: ovmf
  uefi_xen: ovmf qemu-system-xen
  tools: busybox-static|busybox cpio      # the demo guest is built from these; the two busybox packages conflict

# For `hapair image`. The image also has the other packages of this file and of the steps, as files in apt's cache.
image:
  suite: bookworm
  server: >-
    apt-utils bash-completion ca-certificates cron curl dbus dhcpcd-base dosfstools e2fsprogs efibootmgr fdisk ifupdown iproute2
    iputils-arping iputils-ping kmod less logrotate mdadm nano netbase nftables openssh-server openssl pciutils procps psmisc
    smartmontools squashfs-tools systemd systemd-sysv systemd-timesyncd libpam-systemd tzdata udev
  boot: linux-image-amd64 initramfs-tools zstd grub-efi-amd64 grub-efi-amd64-signed grub-pc-bin shim-signed
  firmware: amd64-microcode intel-microcode firmware-bnx2 firmware-bnx2x firmware-misc-nonfree firmware-qlogic firmware-realtek
  # What the web page's consoles need: some fifty packages, which would otherwise be the longest step of an install.
  consoles: node-xterm novnc
  # The live system needs these to encrypt the system disks.
  encryption: cryptsetup-bin clevis clevis-luks clevis-tpm2
  # The keys under `packages` that the recommended pair needs. These packages are installed in the image.
  installed: bridge cloud_init hypervisor_kvm drbd lvm cluster fencing_ipmi images tools
  cached: grub-pc cryptsetup-initramfs clevis-initramfs dropbear-initramfs nut-client nut-server nut-snmp

# Programs that fence agents call, each with its package: fence-agents recommends some of them and omits the rest.
programs:
  ipmitool: ipmitool
  snmpset: snmp
  ssh: openssh-client
  telnet: telnet
  gnutls-cli: gnutls-bin
  amttool: amtterm
  fence_xvm: fence-virt
  mpathpersist: multipath-tools
  openstack: python3-openstackclient
  powerman: powerman
  sg_persist: sg3-utils

# Advice if the running kernel lacks something (Debian's cloud kernel has neither OCFS2 nor support for Xen's dom0).
advice:
  kernel: apt-get install linux-image-amd64, remove the cloud kernel, and reboot into the other one

fencing:
  ipmi_agent: external/ipmi

ocfs2:
  stack: o2cb                     # Debian does not ship ocfs2_controld.pcmk

boot:
  loader: grub                    # grub: grub.cfg, generated from /etc/default/grub.d; grub-legacy: menu.lst
xen:
  vm_config: vm.cfg               # template of a VM's configuration, below templates/xen/
qemu:
  machine_version: "7.2"          # a new VM is a pc-q35-7.2, and stays one under later versions of QEMU
ssh:
  key: ed25519                    # type of root's key

# Boot links of init scripts, as arguments of update-rc.d. systemd has its own ordering.
links:
  o2cb: ""
  drbd: ""
  mountdrbd: ""
  messaging: ""

services:
  ssh: ssh
  at: atd
  drbd: drbd
  o2cb: o2cb
  ocfs2: ocfs2
  corosync: corosync
  pacemaker: pacemaker
  messaging: corosync
  cluster: pacemaker
  sbd: sbd
  xendomains: xendomains
  libvirt: libvirtd.socket        # the service itself exits when it is idle

paths:
  drbd_global: /etc/drbd.d/global_common.conf
  drbd_resource: /etc/drbd.d/hapair.res
  drbd_fencing: /etc/drbd.d/fencing.res
  fence_peer: /usr/local/sbin/hapair-fence-peer
  mountdrbd: /usr/local/sbin/mountdrbd
  agents: /usr/lib/ocf/resource.d/hapair
  sbd_default: /etc/default/sbd
  o2cb_default: /etc/default/o2cb
  ocfs2_cluster: /etc/ocfs2/cluster.conf
  grub_xen: /etc/default/grub.d/zz-hapair-xen.cfg
  corosync_conf: /etc/corosync/corosync.conf
  corosync_authkey: /etc/corosync/authkey
  cluster_conf: /etc/corosync/corosync.conf
  uefi_code: /usr/share/OVMF/OVMF_CODE_4M.fd
  uefi_variables: /usr/share/OVMF/OVMF_VARS_4M.fd
  uefi_secure_code: /usr/share/OVMF/OVMF_CODE_4M.secboot.fd
  uefi_secure_variables: /usr/share/OVMF/OVMF_VARS_4M.ms.fd
  uefi_variables_2011: ""         # these two are for `uefi_certificates: added`
  uefi_certificates: ""
  xend_config: /etc/xen/xend-config.sxp

# Only Heartbeat needs these: Corosync uses addresses.
heartbeat:
  interface: eth0
  second_interface: eth1
