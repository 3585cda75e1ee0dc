# The servers of tests/bare/server. The guest's MAC address gives it the address 198.18.80.1.
cluster: office
nodes:
  - name: node1
    ssh: root@198.18.80.101
    address: 198.18.81.1
    second_address: 198.18.80.101
    system_disks: [A1, A2]
    interfaces:
      - { name: eno1, address: 198.18.80.101/24 }
      - { name: eno2, address: 198.18.81.1/30 }
  - name: node2
    ssh: root@198.18.80.102
    address: 198.18.81.2
    second_address: 198.18.80.102
    system_disks: [B1, B2]
    interfaces:
      - { name: eno1, address: 198.18.80.102/24 }
      - { name: eno2, address: 198.18.81.2/30 }
system:
  time_zone: Europe/Berlin
  size: 8G
networks:
  - { bridge: br0, interface: eno1 }
fencing:
  method: ipmi
  node1: { address: 198.18.80.251, user: hapair, password: env:BMC_PASSWORD }
  node2: { address: 198.18.80.252, user: hapair, password: env:BMC_PASSWORD }
vms:
  - { name: first, memory: 128M, disk: 32M, bridge: br0, mac: "02:68:61:70:ff:01" }
