cluster: xencluster
nodes:
  - name: node1
    ssh: root@192.0.2.1
    address: 10.0.0.1
  - name: node2
    ssh: root@192.0.2.2
    address: 10.0.0.2
storage:
  device: /dev/sda3
  mount: "/my disk"
  layout: ocfs2
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: env:BMC1_PASSWORD }
  node2: { address: 10.9.0.2, user: admin, password: env:BMC2_PASSWORD }
vms:
  - name: vm01
