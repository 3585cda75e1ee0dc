# Guests that were there before the pair: names with dots, an address that the guest's network goes by, a domain of one's own.
cluster: office
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3, layout: ocfs2 }
hypervisor: { kind: kvm }
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: env:BMC1 }
  node2: { address: 10.9.0.2, user: admin, password: env:BMC2 }
vms:
  - { name: web.example.lan, image: file:/srv/import/web.img, disk: 20G, bridge: br0, mac: 52-54-00-12-34-5A }
  - { name: dc01, config: file:/srv/dc01.xml }
