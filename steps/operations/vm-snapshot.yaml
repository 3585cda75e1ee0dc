usage: hapair vm snapshot VM [LABEL]
title: "Take the snapshot {{ label }} of {{ vm }}"
why: |
  Takes a thin snapshot of each disk, on the node where the VM does not run. With several disks, that
  copy is disconnected for a moment, so that all snapshots are of the same instant.
refused:
  - the VM has no mirror of its own, a node is down, or the two copies are not equal
  - the label is in use
  - the pool is 90 % full (--ignore pool-reserve)
  - the pool could not hold all disks in full, and all that this snapshot and the earlier ones can grow to (--ignore pool-reserve)
  - the VM has 10 snapshots beside the scheduled ones (--ignore pool-reserve)
example: { label: backup, several: false, volumes: [] }
actions:
  - on: "{{ node }}"
    script:
      title: >-
        snapshot {{ group }}/{{ vm }}+{{ label }} on
        {{ node }}{% if several %}, which is disconnected and can't take over meanwhile{% endif %}
      files: [snapshot.sh]
      args: ["{{ group }}", "{{ mirror }}"]
      more_args: volumes
