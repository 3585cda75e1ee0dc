# The smallest file that works: all else has its default, such as KVM and a mirror for each VM.
# `hapair schema` and docs/answers.md describe the keys.
cluster: pair
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3 }      # an empty partition, the same on both nodes
fencing:
  method: ipmi                      # each node's BMC; the passwords are in files beside this one
  node1: { address: 10.9.0.1, user: admin, password: file:bmc1 }
  node2: { address: 10.9.0.2, user: admin, password: file:bmc2 }
vms:
  - name: vm01                      # a tiny demo guest, to see it move
