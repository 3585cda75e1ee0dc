usage: hapair vm disk move VM NUMBER POOL
title: "Move disk {{ number }} of {{ vm }} to the pool {{ pool }} on {{ node }}"
why: |
  Runs on one node after the other, while the VM runs. DRBD gets an empty volume in the new pool, and fills that
  volume from the other node's copy. Until the volume is full, the disk has only one current copy. The old volume is
  then deleted; the disk's snapshots stay in the old pool. If the move is interrupted, the same command continues.
refused:
  - the VM has no mirror of its own, a node is down, or the two copies are not equal
  - a backup or a restore of the VM is running
  - the disks in the new pool would take more than 80 % of that pool
example: { number: 1, pool: archive, group: hapair_archive, minors: "1", volumes: [] }
actions:
  - on: "{{ node }}"
    script:
      title: "give DRBD an empty volume in {{ group }}"
      files: [move_volume.sh]
      args: ["{{ mirror }}", "{{ group }}"]
      more_args: volumes
  - on: "{{ node }}"
    action:
      node-wait: { for: synced, node: "{{ node }}", minors: "{{ minors }}", limit: 604800 }
  - on: "{{ node }}"
    script:
      title: delete the old volume
      files: [moved_volume.sh]
      more_args: volumes
