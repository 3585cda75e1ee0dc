# Only the size of the machines of tests/bench/dozen comes from this list of VMs.
cluster: xencluster
nodes:
  - { name: node1, ssh: root@node1, address: 10.77.0.1 }
  - { name: node2, ssh: root@node2, address: 10.77.0.2 }
storage: { layout: drbd-per-vm, device: /dev/sda3, create: rest }
hypervisor: { kind: xen }
fencing:
  method: ipmi
  node1: { address: bmc1, user: fence, password: replaced }
  node2: { address: bmc2, user: fence, password: replaced }
timing: fast
vms:
  - { name: vm01, memory: 128M, disk: 32M }
  - { name: vm02, memory: 128M, disk: 32M }
  - { name: vm03, memory: 128M, disk: 32M }
  - { name: vm04, memory: 128M, disk: 32M }
  - { name: vm05, memory: 128M, disk: 32M }
  - { name: vm06, memory: 128M, disk: 32M }
  - { name: vm07, memory: 128M, disk: 32M }
  - { name: vm08, memory: 128M, disk: 32M }
  - { name: vm09, memory: 128M, disk: 32M }
  - { name: vm10, memory: 128M, disk: 32M }
  - { name: vm11, memory: 128M, disk: 32M }
  - { name: vm12, memory: 128M, disk: 32M }
