cluster: office
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { layout: drbd-per-vm, device: /dev/sdb }
hypervisor: { kind: kvm }
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: env:BMC1 }
  node2: { address: 10.9.0.2, user: admin, password: env:BMC2 }
vms:
  - { name: db, firmware: uefi, tpm: true, disks: [{ size: 40G, image: blank }, { size: 100G }] }
alerts:
  mail: root@example.org
backup:
  repository: sftp://save@nas:2222//srv/restic
  password: env:BMC1
  schedule: weekly
  at: 3:30
  keep: { last: 1, daily: 0 }
