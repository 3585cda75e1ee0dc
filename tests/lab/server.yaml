# The saved pair with HARDWARE=server; tests/lab/server replaces its device and its fencing. tests/lab/run may add more VMs at the end.
cluster: xencluster
nodes:
  - { name: node1, ssh: root@node1, address: 10.77.0.1 }
  - { name: node2, ssh: root@node2, address: 10.77.0.2 }
storage: { layout: drbd-per-vm, device: /dev/sda3 }
hypervisor: { kind: xen }
fencing:
  method: agent
  agent: fence_redfish
  node1: { ip: bmc1, username: fence, password: replaced }
  node2: { ip: bmc2, username: fence, password: replaced }
vms:
  - { name: vm01, memory: 128M, disk: 32M, prefer: node1 }
