cluster: office
nodes:
  - name: node1
    ssh: root@192.0.2.11
    address: 10.77.0.1
    interfaces:
      - { name: eno1, address: 192.0.2.11/24, gateway: 198.51.100.1 }
      - { name: eno1, address: 10.77.0.1/30 }
      - { name: eno3, address: 192.0.2.130/25 }
    volume_group: /dev/vg0
  - name: node2
    ssh: root@192.0.2.12
    address: 10.77.0.2
    interfaces: [{ name: eno2, address: 10.77.0.1/30 }, { name: eno3, address: 10.78.0.2 }]
    volume_group: vg0
    device: /dev/sdb
fix: [everything]
fencing: { method: ssh }
storage: { layout: ocfs2 }
