# Two machines as Debian's installer leaves them.
cluster: office
nodes:
  - name: node1
    ssh: root@192.0.2.11
    initial_ssh: root@192.0.2.57
    login_user: anna
    host_key: SHA256:9w0vY0cZf0v4yU5cN1xqk5Y0D1lq3m2u8a7s6d5f4g3
    address: 10.77.0.1
    second_address: 192.0.2.11
    interfaces:
      - { name: eno1, address: 192.0.2.11/24, gateway: 192.0.2.1 }
      - { name: eno2, address: 10.77.0.1/30 }
    volume_group: node1-vg
  - name: node2
    ssh: root@192.0.2.12
    address: 10.77.0.2
    second_address: 192.0.2.12
    interfaces:
      - { name: enp2s0, address: 10.77.0.2/30 }
    device: /dev/sdb
storage: { layout: drbd-per-vm, create: rest }
hypervisor: { kind: kvm }
fix: [sources, clock, sleep, watchdog]
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: secret }
  node2: { address: 10.9.0.2, user: admin, password: secret }
networks:
  - { bridge: br0, interface: eno1, second_interface: enp1s0 }
