cluster: trixie
platform: debian-13
nodes:
  - { name: node1, ssh: local, address: 10.0.0.1, second_address: 192.168.7.1 }
  - { name: node2, ssh: root@node2.example.org:2222, address: 10.0.0.2, second_address: 192.168.7.2 }
storage: { device: /dev/nvme0n1p3, layout: ocfs2 }
fencing:
  method: ipmi
  node1: { address: bmc1.example.org, user: fence, password: env:BMC1 }
  node2: { address: bmc2.example.org, user: fence, password: file:bmc2 }
vms:
  - { name: web, memory: 4G, vcpus: 4, disk: 100G, image: blank, bridge: br0 }
hypervisor: { kind: xen }
