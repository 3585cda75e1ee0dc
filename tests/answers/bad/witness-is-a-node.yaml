cluster: office
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { layout: drbd-per-vm, device: /dev/sda3 }
fencing: { method: watchdog }
witness: { ssh: root@192.0.2.9, address: 10.0.0.2 }
