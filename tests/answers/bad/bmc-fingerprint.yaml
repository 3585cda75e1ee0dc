cluster: pair
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3 }
fencing:
  method: agent
  agent: fence_redfish
  node1: { ip: 10.9.0.1, ssl_fingerprint: "DA:39:A3:EE:5E:6B:4B:0D:32:55:BF:EF:95:60:18:90:AF:D8:07:09" }
  node2: { ip: 10.9.0.2, ssl_fingerprint: ../../etc/hosts }
