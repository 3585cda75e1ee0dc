usage: hapair pool grow DEVICE [SECOND]
title: Enlarge the pool
why: |
  Adds a disk or partition to the thin pool of each node, while the VMs run. One percent of the new device
  stays free, for the pool's metadata. This can't be undone, and a node's copies then depend on both disks.
refused:
  - "the pair has `layout: ocfs2`, or a node is down"
  - a device is in use, or has another sector size than the pool
  - a device holds anything, and --erase does not name it
example: { devices: [/dev/sdb, /dev/sdb], erase: ["", ""] }
actions:
  - on: "{{ nodes[0] }}"
    action:
      pool-device: { device: "{{ devices[0] }}", erase: "{{ erase[0] }}" }
  - on: "{{ nodes[1] }}"
    action:
      pool-device: { device: "{{ devices[1] }}", erase: "{{ erase[1] }}" }
summary: Both pools have grown; `hapair status` shows how full they are.
