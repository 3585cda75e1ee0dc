# The tutorial's pair with KVM in place of Xen (comment 7).
cluster: kvmcluster
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1, device: /dev/sda3 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2, device: /dev/sda3 }
hypervisor: { kind: kvm }
storage: { layout: ocfs2 }
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: env:BMC1 }
  node2: { address: 10.9.0.2, user: admin, password: env:BMC2 }
vms:
  - { name: vm01, memory: 128M, disk: 64M, image: demo, prefer: node1 }
