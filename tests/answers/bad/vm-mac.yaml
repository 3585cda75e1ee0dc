cluster: xencluster
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3, layout: ocfs2 }
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: env:BMC1_PASSWORD }
  node2: { address: 10.9.0.2, user: admin, password: env:BMC2_PASSWORD }
vms:
  - { name: vm01, bridge: br0, mac: 52:54:00:12:34 }
  - { name: vm02, bridge: br0, mac: 01:00:5e:00:00:01 }
  - { name: vm03, bridge: br0, mac: fe:54:00:12:34:56 }
  - { name: vm04, mac: 52:54:00:12:34:56 }
  - { name: vm05, bridge: br0, mac: 52:54:00:12:34:AA }
  - { name: vm06, bridge: br0, mac: 52:54:00:12:34:aa }
  - { name: vm07, config: file:/srv/vm07.cfg, mac: 52:54:00:12:34:57 }
  - { name: vm.., bridge: br0 }
hypervisor: { kind: xen }
