# The machines of tests/scenarios/after-the-fire. The VMs and `backup` give them their memory and their packages, and are not installed.
cluster: newcluster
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
vms: [{ name: vm01 }, { name: vm02 }, { name: vm03 }, { name: vm04 }, { name: vm05 }]
backup: { repository: /srv/backup, password: replaced, files: true }
