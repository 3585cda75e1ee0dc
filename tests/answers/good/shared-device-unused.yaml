cluster: pair
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1, device: /dev/sda3 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.1.0.2, device: /dev/sdb3 }
storage: { device: /dev/sdc1, layout: ocfs2 }
fencing: { method: sbd, devices: [/dev/sdd], accept_unsafe: ssh }
hypervisor: { kind: xen }
