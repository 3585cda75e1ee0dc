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
backup:
  repository: s3:https://minio/vms
  host_key: SHA256:9w0vY0cZf0v4yU5cN1xqk5Y0D1lq3m2u8a7s6d5f4g3
  schedule: nightly
  at: 2am
  keep: { last: 0, daily: 0, weekly: 0, monthly: 0, yearly: 1 }
