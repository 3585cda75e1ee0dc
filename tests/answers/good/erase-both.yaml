# Consent by serial and by by-id name; the partition is made in the room after the last one.
cluster: pair
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1, erase: S3Z9NB0K123456 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2, erase: ata-Samsung_SSD_860_EVO_500GB_S3Z9NB0K654321 }
storage: { device: /dev/sda3, create: rest, layout: ocfs2 }
fencing: { method: ssh, accept_unsafe: ssh }
vms: [{ name: vm01 }]
hypervisor: { kind: xen }
