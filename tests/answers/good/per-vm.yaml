# A mirror for each VM, on a whole disk.
cluster: pair
platform: debian-12
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1, second_address: 10.0.1.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2, second_address: 10.0.1.2 }
storage: { device: /dev/sdb, layout: drbd-per-vm }
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: file:bmc1 }
  node2: { address: 10.9.0.2, user: admin, password: file:bmc2 }
vms:
  - { name: web, memory: 512M, disk: 32M, image: "file:/srv/web.img", prefer: node1 }
  - { name: db, memory: 512M, disk: 32M, image: blank, prefer: node2 }
hypervisor: { kind: xen }
