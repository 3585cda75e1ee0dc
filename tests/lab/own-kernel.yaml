# The machines of the scenario own-kernel. Their image has the packages that these answers need.
cluster: pair
nodes:
  - { name: node1, ssh: root@node1, address: 10.77.0.1 }
  - { name: node2, ssh: root@node2, address: 10.77.0.2 }
storage: { device: /dev/sda3, create: rest, layout: drbd-per-vm }
hypervisor: { kind: kvm }
fencing:
  method: ipmi
  node1: { address: 192.0.2.1, user: admin, password: secret }
  node2: { address: 192.0.2.2, user: admin, password: secret }
vms: [{ name: vm01, memory: 256M, disk: 32M, firmware: uefi, tpm: true }]
