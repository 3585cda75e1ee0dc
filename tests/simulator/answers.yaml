# The simulated pair. A test adds its VMs at the end.
cluster: xencluster
nodes:
  - { name: node1, ssh: root@198.18.77.1, address: 10.77.0.1, second_address: 10.78.0.1 }
  - { name: node2, ssh: root@198.18.77.2, address: 10.77.0.2, second_address: 10.78.0.2 }
hypervisor: { kind: kvm }
storage: { layout: drbd-per-vm, device: /dev/sdb }
fencing:
  method: ipmi
  node1: { address: 198.18.77.11, user: fence, password: geheim-eins }
  node2: { address: 198.18.77.12, user: fence, password: geheim-zwei }
vms:
