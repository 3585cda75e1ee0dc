# Only for the size of the machines: each of these VMs adds memory for the guests that the proofs create.
cluster: pair
nodes:
  - { name: node1, ssh: root@node1, address: 10.77.0.1 }
  - { name: node2, ssh: root@node2, address: 10.77.0.2 }
storage: { device: /dev/sda3, create: rest, layout: drbd-per-vm }
hypervisor: { kind: xen }
fencing:
  method: ipmi
  node1: { address: 192.0.2.1, user: admin, password: secret }
  node2: { address: 192.0.2.2, user: admin, password: secret }
vms: [{ name: a }, { name: b }, { name: c }]
