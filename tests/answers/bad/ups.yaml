cluster: office
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { layout: drbd-per-vm, device: /dev/sdb }
hypervisor: { kind: kvm }
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: one }
  node2: { address: 10.9.0.2, user: admin, password: two }
ups:
  - { driver: usbhid, feeds: node1 }
  - { driver: snmp-ups, feeds: node3, cable: node1, options: ["[other]", port=x] }
  - { server: nas, driver: nutdrv_qx }
vms:
  - { name: web, disk_rate: 100Mbit, disk_iops: 0, snapshots: nightly, keep_snapshots: 0 }
