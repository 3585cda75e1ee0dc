# The tutorial's own ways: a boot script promotes and mounts, a fixed rate, no first copy of new disks.
cluster: pair
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3, resource: drbd-vms, port: 7790, mount: /srv/vms, initial_sync: skip, sync_rate: 10M, start: script, layout: ocfs2 }
fencing: { method: ssh, accept_unsafe: ssh }
cib: { stickiness: 50, failure_stickiness: -INFINITY }
vms: [{ name: vm01, prefer: node2 }]
hypervisor: { kind: xen }
