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
fencing:
  method: ipmi
  node1: { address: 10.9.0.1, user: admin, password: env:BMC1_PASSWORD }
  node2: { address: 10.9.0.2, user: admin, password: env:BMC2_PASSWORD }
hypervisor: { dom0_memory: 256M, kind: xen }
vms:
  - name: vm01
    memory: 1X
    disk: 8
  - name: vm02
    memory: 1.5G
    disk: 8 G
  - name: vm03
    memory: 1000K
    disk: 99999999999999999999T
  - name: vm04
    memory: 100000K
    disk: -1G
  - name: vm05
    memory: 9999999999G
    disk: 1g
