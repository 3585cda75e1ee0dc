# A VM with an xl configuration of its own, beside one that hapair makes.
cluster: pair
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3, layout: ocfs2 }
fencing: { method: sbd, devices: [/dev/disk/by-id/scsi-sbd1, /dev/disk/by-id/scsi-sbd2, /dev/disk/by-id/scsi-sbd3], watchdog: /dev/watchdog1 }
vms:
  - { name: old, config: file:/root/old.cfg, prefer: node1 }
  - { name: new }
hypervisor: { kind: xen }
