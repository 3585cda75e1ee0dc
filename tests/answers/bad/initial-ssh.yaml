cluster: office
nodes:
  - { name: node1, ssh: root@192.0.2.11, initial_ssh: root@192.0.2.57, address: 10.77.0.1, volume_group: vg0 }
  - { name: node2, ssh: root@192.0.2.12, initial_ssh: local, login_user: anna, address: 10.77.0.2, volume_group: vg0 }
storage: { layout: drbd-per-vm }
fencing: { method: ssh }
