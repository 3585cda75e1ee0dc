# The tutorial's own way: it can't switch off what does not answer, and has to be accepted by name.
cluster: pair
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sdb, create: rest, layout: ocfs2 }
fencing: { method: ssh, accept_unsafe: ssh }
vms: [{ name: vm01 }]
hypervisor: { kind: xen }
