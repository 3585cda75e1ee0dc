# What YAML 1.1 takes for booleans and octal numbers stays the text that was typed.
cluster: no
nodes:
  - { name: on, ssh: no@0123, address: 10.0.0.1 }
  - { name: 0x1f, ssh: yes@192.0.2.2, address: 10.0.0.2, erase: 0123 }
storage: { device: /dev/sda3, resource: 0123, layout: ocfs2 }
fencing:
  method: ipmi
  on: { address: 10.9.0.1, user: no, password: 0123 }
  0x1f: { address: 10.9.0.2, user: 1e3, password: null_ }
vms:
  - { name: off }
  - { name: no, bridge: 1.5 }
  - { name: true }
hypervisor: { kind: xen }
