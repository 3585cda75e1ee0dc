# BMCs first, the power strip where a BMC does not answer, a person where that does not either.
cluster: pair
nodes:
  - { name: alpha, ssh: local, address: 10.0.0.1, second_address: 10.0.1.1 }
  - { name: beta, ssh: admin@beta-admin.example:22, address: 10.0.0.2, second_address: 10.0.1.2 }
storage: { device: /dev/disk/by-partlabel/drbd, create: 200G, layout: ocfs2 }
fencing:
  method: levels
  levels:
    - method: ipmi
      alpha: { address: bmc-alpha.example, user: fence, password: file:bmc-alpha }
      beta: { address: bmc-beta.example, user: fence, password: file:bmc-beta }
    - method: agent
      agent: fence_apc_snmp
      alpha: { ip: 10.9.0.9, plug: 1, community: env:PDU }
      beta: { ip: 10.9.0.9, plug: 2, community: env:PDU }
    - method: manual
vms:
  - { name: web, memory: 2G, vcpus: 2, disk: 20GiB, image: blank, bridge: br0, prefer: beta }
hypervisor: { kind: xen }
