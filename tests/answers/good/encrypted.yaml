# Encrypted disks and link, and a second pool.
cluster: office
nodes:
  - { name: node1, ssh: root@192.0.2.11, address: 192.0.2.11 }
  - { name: node2, ssh: root@192.0.2.12, address: 192.0.2.12 }
storage: { device: /dev/nvme1n1 }
pools:
  - { name: archive, device: /dev/sda, second_device: /dev/sdb }
encryption: { unlock: both, tang: witness }
link_encryption: always
fencing:
  method: ipmi
  node1: { address: bmc1.example.org, user: admin, password: secret }
  node2: { address: 10.9.0.2, user: admin, password: secret }
witness: { ssh: root@192.0.2.9 }
vms:
  - name: files
    disks:
      - { size: 20G }
      - { size: 2T, pool: archive, backup: false }
