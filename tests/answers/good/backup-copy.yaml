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
  - { name: db, image: blank, backup: hourly }
  - { name: scratch, image: blank, backup: never }
backup:
  repository: /mnt/nas/restic
  password: env:BMC1
  verify: weekly
  memory: 2G
  files: true
  copy:
    repository: rest:https://vault.example.org:8000/office/
    login: file:vault-login
    append_only: true
