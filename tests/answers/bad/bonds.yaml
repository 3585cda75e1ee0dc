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
bonds:
  - { name: bond0, members: [eno1, eno2] }
  - { name: bond1, members: [eno3, eno4], second_members: [eno3, eno2] }
  - { name: bond2, members: [eno5], mode: round-robin }
networks:
  - { bridge: br0, interface: eno1 }
vms:
  - { name: web }
