# Two servers without a system, each with two disks. `hapair image --answers` builds the image that they boot from.
cluster: office
nodes:
  - name: node1
    ssh: root@192.0.2.1
    address: 10.0.0.1
    second_address: 192.0.2.1
    system_disks: [S4EVNX0A100001, S4EVNX0A100002]
    interfaces:
      - { name: eno1, address: 192.0.2.1/24, gateway: 192.0.2.254 }
      - { name: eno2, address: 10.0.0.1/30 }
  - name: node2
    ssh: root@192.0.2.2
    address: 10.0.0.2
    second_address: 192.0.2.2
    system_disks: [S4EVNX0A200001, S4EVNX0A200002]
    interfaces:
      - { name: eno1, address: 192.0.2.2/24, gateway: 192.0.2.254 }
      - { name: eno2, address: 10.0.0.2/30 }
system:
  name_servers: [192.0.2.254]
  time_zone: Europe/Berlin
networks:
  - { bridge: br0, interface: eno1 }
fencing:
  method: ipmi
  node1: { address: 192.0.2.11, user: admin, password: env:BMC1 }
  node2: { address: 192.0.2.12, user: admin, password: env:BMC2 }
