# No BMC: the watchdogs fence.
cluster: xencluster
nodes:
  - { name: node1, ssh: root@node1, address: 10.77.0.1 }
  - { name: node2, ssh: root@node2, address: 10.77.0.2 }
storage: { layout: drbd-per-vm, device: /dev/sda3, create: rest }
fencing: { method: watchdog }
witness: { ssh: root@witness }
timing: fast
vms:
  - { name: vm01, memory: 128M, disk: 32M, prefer: node1 }
hypervisor: { kind: xen }
