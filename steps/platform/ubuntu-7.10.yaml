# Ubuntu 7.10 (gutsy): the tutorial's own release. Heartbeat 2 with its own cluster manager, DRBD 8.0, init scripts.
id: ubuntu-7.10
title: Ubuntu 7.10 (gutsy)
os: ubuntu                        # from /etc/lsb-release: os-release came later
release: "7.10"
proved: its files are checked with the parsers and the DTD of its time; the release itself can't be had any more

messaging: heartbeat
init: sysv
drbd_dialect: "8.0"
choices:
  drbd_module: built              # with m-a, for the running kernel
  uefi_certificates: shipped
  fence_handler: shipped
  toolstack: xend

# Values that this system supports. Any other is refused, with a list of the supported values. Heartbeat 2.1 has no
# agent for two DRBD Primaries, fence agents came with Pacemaker, and DRBD 8.0 can't skip its first synchronisation.
supports:
  start: script
  layout: ocfs2
  fencing: ipmi ssh
  hypervisor: xen
  initial_sync: full
  image: config file blank
  firmware: bios

# Releases of the same period for which this is the nearest supported platform, as ID-RELEASE.
nearest:
  to: ubuntu-7.04 ubuntu-8.04 ubuntu-8.10 debian-4.0 debian-5.0 debian-6.0 opensuse-10.3 opensuse-11.0 opensuse-11.1

advice:
  kernel: apt-get install linux-image-xen, and reboot into it

packages:
  partition: util-linux
  hypervisor_xen: ubuntu-xen-server
  hypervisor_kvm: kvm
  drbd: drbd8-utils drbd8-source module-assistant build-essential
  ocfs2: ocfs2-tools
  lvm: lvm2
  images: ""                      # `from` is refused
  bridge: ""
  cloud_init: ""
  hvm: ""
  spice: ""
  tpm: ""
  secure_boot: ""
  uefi_kvm: ""                    # `firmware: uefi` is refused
  uefi_xen: ""
  cluster: heartbeat-2
  fencing_ssh: stonith at
  fencing_ipmi: stonith ipmitool
  fencing_sbd: stonith
  fencing_agent: stonith
  fencing_levels: stonith ipmitool
  tools: busybox-static|busybox cpio

fencing:
  ipmi_agent: external/ipmi

ocfs2:
  stack: ""                       # mkfs.ocfs2 1.3 supports only one stack and has no option for it

boot:
  loader: grub-legacy
xen:
  vm_config: vm.xm
qemu:
  machine_version: ""
ssh:
  key: rsa                        # OpenSSH 4.6 does not support ed25519

# Ubuntu boots into runlevel 2. Start: o2cb, drbd, the mount, Heartbeat with its VMs; stop: in reverse order.
links:
  o2cb: start 60 2 3 4 5 . stop 10 0 1 6 .
  drbd: start 70 2 3 4 5 . stop 08 0 1 6 .
  mountdrbd: start 72 2 3 4 5 . stop 06 0 1 6 .
  messaging: start 75 2 3 4 5 . stop 05 0 1 6 .

services:
  ssh: ssh
  at: atd
  drbd: drbd
  o2cb: o2cb
  ocfs2: ocfs2
  corosync: heartbeat
  pacemaker: heartbeat
  messaging: heartbeat
  cluster: heartbeat
  sbd: heartbeat
  xendomains: xendomains
  libvirt: libvirt-bin

paths:
  drbd_global: /etc/drbd.conf
  drbd_resource: /etc/drbd.conf
  drbd_fencing: /etc/drbd.conf
  fence_peer: /usr/local/sbin/hapair-fence-peer
  mountdrbd: /etc/init.d/mountdrbd.sh
  agents: /usr/lib/ocf/resource.d/hapair
  sbd_default: /etc/default/sbd
  o2cb_default: /etc/default/o2cb
  ocfs2_cluster: /etc/ocfs2/cluster.conf
  grub_xen: /boot/grub/menu.lst
  corosync_conf: /etc/ha.d/ha.cf
  corosync_authkey: /etc/ha.d/authkeys
  cluster_conf: /etc/ha.d/ha.cf
  uefi_code: ""
  uefi_variables: ""
  uefi_secure_code: ""
  uefi_secure_variables: ""
  uefi_variables_2011: ""
  uefi_certificates: ""
  xend_config: /etc/xen/xend-config.sxp

heartbeat:
  interface: eth0
  second_interface: eth1
