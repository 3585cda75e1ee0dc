# Users of the BMCs that may switch the power and nothing else.
cluster: pair
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1, second_address: 10.0.1.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2, second_address: 10.0.1.2 }
storage: { device: /dev/sda3, layout: ocfs2 }
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: fence, password: env:BMC1, privilege: OPERATOR }
  node2: { address: 10.9.0.2, user: fence, password: env:BMC2, privilege: OPERATOR }
hypervisor: { kind: xen }
