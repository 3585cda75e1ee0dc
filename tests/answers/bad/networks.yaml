cluster: web
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3, layout: drbd-per-vm }
hypervisor: { kind: kvm }
fencing: { method: ssh, accept_unsafe: ssh }
networks:
  - { bridge: br0, interface: eno1 }
  - { bridge: br0, interface: eno2 }
  - { bridge: br1, interface: eno1 }
  - { bridge: br.2, interface: eno1, vlan: 4095 }
  - { bridge: br3, interface: enx001122334455, vlan: 20 }
