cluster: pair-2
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/nvme0n1p3, resource: vmdisk, mount: /srv/vms, port: 7789, initial_sync: skip, layout: ocfs2 }
fencing:
  method: sbd
  devices: [/dev/disk/by-id/wwn-0x5000c500a1b2c3d4]
  watchdog: /dev/watchdog0
packages:
cib: { stickiness: 50, failure_stickiness: -INFINITY }
vms: [{ name: VM_1 }, { name: Second-2 }]
hypervisor: { kind: xen }
