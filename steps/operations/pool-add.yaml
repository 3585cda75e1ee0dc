usage: hapair pool add NAME DEVICE [SECOND]
title: "Create the pool {{ pool }}"
why: |
  Creates a volume group with a thin pool on a disk or partition of each node, while the VMs run, and then adds the
  pool to the answers. If the command is interrupted, the same command continues.
refused:
  - "the pair has `layout: ocfs2`, or a node is down"
  - a device is in use, is smaller than 128 MiB, or has another sector size than the main pool
  - a device holds anything, and --erase does not name it
example:
  cluster: pair
  pool: archive
  pools:
    - &example { group: hapair_archive, device: /dev/sdb, erase: "", record: pool-archive, like: /dev/sda3 }
    - *example
actions:
  - on: "{{ nodes[0] }}"
    action:
      thin-pool:
        pool: "{{ pool }}"
        device: "{{ pools[0].device }}"
        erase: "{{ pools[0].erase }}"
        like: "{{ pools[0].like }}"
        cluster: "{{ cluster }}"
        resource: "{{ pools[0].record }}"
        minor: 0
  - on: "{{ nodes[1] }}"
    action:
      thin-pool:
        pool: "{{ pool }}"
        device: "{{ pools[1].device }}"
        erase: "{{ pools[1].erase }}"
        like: "{{ pools[1].like }}"
        cluster: "{{ cluster }}"
        resource: "{{ pools[1].record }}"
        minor: 0
  - script: { title: leave the pool's activation to hapair-drbd.service, files: [manual_activation.sh], args: ["{{ pools[0].group }}"] }
summary: "Both nodes have the pool {{ pool }}. To use it: hapair vm disk add VM SIZE --pool {{ pool }}, or hapair vm disk move."
