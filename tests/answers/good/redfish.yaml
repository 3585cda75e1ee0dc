# A pinned certificate for one BMC, and the default design.
cluster: pair
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3 }
fencing:
  method: agent
  agent: fence_redfish
  node1: { ip: 10.9.0.1, username: fence, password: env:BMC1 }
  node2:
    ip: 10.9.0.2
    username: fence
    password: env:BMC2
    ssl_fingerprint: b81d4f6a2c9e0735d2a8c6e4f0b193577e5c3a1f9d8b6042c0e2a4b6d8f13579
vms: [{ name: vm01 }]
