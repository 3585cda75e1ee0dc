# A pair without VMs is made all the same.
cluster: bare
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3, layout: ocfs2 }
fencing: { method: ssh, accept_unsafe: ssh }
hypervisor: { kind: xen }
