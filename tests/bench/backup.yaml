# The machines of tests/bench/backup, which names its own VMs.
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
vms: [{ name: vm01 }, { name: vm02 }]
