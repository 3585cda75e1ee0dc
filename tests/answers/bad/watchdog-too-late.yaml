# Pacemaker has too few levels for this.
cluster: office
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { layout: drbd-per-vm, device: /dev/sda3 }
fencing:
  method: levels
  levels:
    - { method: agent, agent: fence_apc_snmp, node1: { ip: 10.9.0.1, plug: 1 }, node2: { ip: 10.9.0.1, plug: 2 } }
    - { method: agent, agent: fence_apc_snmp, node1: { ip: 10.9.0.2, plug: 1 }, node2: { ip: 10.9.0.2, plug: 2 } }
    - { method: agent, agent: fence_apc_snmp, node1: { ip: 10.9.0.3, plug: 1 }, node2: { ip: 10.9.0.3, plug: 2 } }
    - { method: agent, agent: fence_apc_snmp, node1: { ip: 10.9.0.4, plug: 1 }, node2: { ip: 10.9.0.4, plug: 2 } }
    - method: watchdog
witness: { ssh: root@192.0.2.9 }
