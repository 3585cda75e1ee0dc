usage: hapair pool grow DEVICE [SECOND] [--pool POOL]
title: "Enlarge the pool {{ pool }}"
why: |
  Adds a disk or partition to a thin pool on each node, while the VMs run. One percent of the new device
  stays free, for the pool's metadata. This can't be undone, and a node's copies then depend on both disks.
refused:
  - "the pair has `layout: ocfs2`, or a node is down"
  - a device is in use, or has another sector size than the pool
  - a device holds anything, and --erase does not name it
example: { pool: main, pools: [{ device: /dev/sdb, erase: "" }, { device: /dev/sdb, erase: "" }] }
actions:
  - on: "{{ nodes[0] }}"
    action:
      pool-device: { pool: "{{ pool }}", device: "{{ pools[0].device }}", erase: "{{ pools[0].erase }}" }
  - on: "{{ nodes[1] }}"
    action:
      pool-device: { pool: "{{ pool }}", device: "{{ pools[1].device }}", erase: "{{ pools[1].erase }}" }
summary: The pool has grown on both nodes; `hapair pool list` shows how full it is.
