# The recommended layout: a mirror for each VM, here with KVM and two cluster links. docs/answers.md describes the keys.
cluster: pair
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1, second_address: 192.0.2.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2, second_address: 192.0.2.2 }
storage:
  layout: drbd-per-vm               # the default; a pair keeps its layout
  device: /dev/sda3                 # an empty partition, the same on both nodes
hypervisor: { kind: kvm }
fencing:
  method: ipmi                      # each node's BMC; the passwords are in files beside this one
  node1: { address: 10.9.0.1, user: admin, password: file:bmc1 }
  node2: { address: 10.9.0.2, user: admin, password: file:bmc2 }
networks:
  - { bridge: br0, interface: eno1 }  # for the VMs; the node keeps its address
vms:
  - { name: vm01, prefer: node1, bridge: br0 }   # a tiny demo guest, to see it move
