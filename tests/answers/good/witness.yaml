# BMCs, the watchdog behind them, and a witness.
cluster: office
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1, second_address: 192.0.2.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2, second_address: 192.0.2.2 }
storage: { layout: drbd-per-vm, device: /dev/sda3 }
hypervisor: { kind: kvm }
fencing:
  method: levels
  levels:
    - method: ipmi
      node1: { address: 10.9.0.1, user: fence, password: first-secret }
      node2: { address: 10.9.0.2, user: fence, password: second-secret }
    - method: watchdog
witness: { ssh: admin@witness.example.org, address: 192.0.2.9 }
timing: fast
vms:
  - { name: web, memory: 1G, disk: 8G }
