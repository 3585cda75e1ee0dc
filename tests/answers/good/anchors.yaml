# Anchors and aliases, quoted and folded values, JSON's way of writing.
"cluster": "pair"
nodes:
  - name: "node1"
    ssh: &first root@192.0.2.1
    address: 10.0.0.1
    erase: &serial 0123
  - { "name": "node2", "ssh": "root@192.0.2.2", "address": "10.0.0.2", erase: *serial }
storage:
  layout: ocfs2
  device: >-
    /dev/sda3
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: 007, password: &secret 0123 }
  node2: { address: 10.9.0.2, user: no, password: *secret }
vms:
  - &vm { name: vm01, memory: &m 512M, vcpus: 2 }
  - { name: vm02, memory: *m }
hypervisor: { kind: xen }
