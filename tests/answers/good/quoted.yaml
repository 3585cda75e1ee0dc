"cluster": "pair"
"nodes":
  - "name": 'node1'
    "ssh": "root@192.0.2.1:22"
    "address": "10.0.0.1"
  - {"name": "node2", "ssh": "root@192.0.2.2:22", "address": "10.0.0.2"}
"storage": {"device": "/dev/sda3", "port": "7788", "create": "200GiB", "layout": "ocfs2"}
"hypervisor": {"dom0_memory": "2048M", "kind": "xen"}
"fencing": {"method": "ssh", "accept_unsafe": "ssh"}
"vms":
  - "name": "vm01"
    "vcpus": "2"
