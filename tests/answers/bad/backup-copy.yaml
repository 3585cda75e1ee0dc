cluster: office
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { layout: drbd-per-vm, device: /dev/sdb }
hypervisor: { kind: kvm }
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: one }
  node2: { address: 10.9.0.2, user: admin, password: two }
vms:
  - { name: web, backup: nightly }
backup:
  repository: rest:https://vault:8000/office/
  password: env:BMC1
  login: office
  memory: 64M
  verify: daily
  copy: { repository: 'rest:https://vault:8000/office', access_key: env:BMC1 }
