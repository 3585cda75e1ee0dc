cluster: p
platform: debian-13
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage:
  layout: ocfs2
  device: /dev/sdb
  create: rest
  sync_rate: 100MB
fencing:
  method: agent
  agent: fence_virsh
  node1: { ip: 192.0.2.254, plug: vm-a, username: root, identity_file: /root/.ssh/id }
  node2: { ip: 192.0.2.254, plug: vm-b, username: root, identity_file: /root/.ssh/id }
vms:
hypervisor: { kind: xen }
