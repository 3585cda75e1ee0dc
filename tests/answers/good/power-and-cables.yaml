cluster: office
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { layout: drbd-per-vm, device: /dev/sdb }
hypervisor: { kind: kvm }
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: one }
  node2: { address: 10.9.0.2, user: admin, password: two }
bonds:
  - { name: bond0, members: [eno1, eno2], second_members: [enp1s0, enp2s0], mode: lacp }
networks:
  - { bridge: br0, interface: bond0 }
vms:
  - { name: db, shutdown_timeout: 300, disk_rate: 50M, disk_iops: 2000, snapshots: hourly, keep_snapshots: 24 }
  - { name: app, after: [db], shutdown_timeout: 60 }
  - { name: web, after: [app], shutdown_timeout: 30 }
  - { name: files }
ups:
  - { feeds: node1, driver: usbhid-ups, options: [vendorid=051d, pollonly] }
  - { feeds: node2, driver: snmp-ups, port: 192.0.2.9, community: 'a "#1' }
