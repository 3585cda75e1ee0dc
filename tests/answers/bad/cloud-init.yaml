cluster: web
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3, layout: drbd-per-vm }
hypervisor: { kind: kvm }
fencing: { method: ssh, accept_unsafe: ssh }
vms:
  - name: web
    from: https://example.org/a.qcow2
    sha256: abc
    iso: [/srv/a.iso]
    cloud_init: { user: root, ssh_keys: [hello], address: 192.0.2.10/24, gateway: 198.51.100.1 }
  - { name: db, sha256: abc, cloud_init: { dns: 192.0.2.53 } }
