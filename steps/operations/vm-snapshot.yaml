usage: hapair vm snapshot VM [LABEL]
title: "Take the snapshot {{ label }} of {{ vm }}"
why: |
  Takes a thin snapshot of each disk, on the node where the VM does not run. With several disks, that node's
  copy is disconnected for a moment, so that all snapshots are of the same instant. While a node is down, the
  snapshots are taken where the VM runs, and a guest with several disks is paused for that moment.
refused:
  - the VM has no mirror of its own, or the two copies are not equal
  - the label is in use
  - the pool is 90 % full (--ignore pool-reserve)
  - the pool could not hold all disks in full, and all that this snapshot and the earlier ones can grow to (--ignore pool-reserve)
  - the VM has 10 snapshots beside the scheduled ones (--ignore pool-reserve)
example: { label: backup, disconnects: false, pauses: false, may_collide: false, volumes: [] }
actions:
  - on: "{{ absent }}"
    if: may_collide
    script:
      title: "rename an earlier snapshot {{ label }}, if it has one"
      files: [rename_snapshot.sh]
      args: ["{{ vm }}", "{{ label }}", "{{ other_label }}"]
  - on: "{{ node }}"
    script:
      title: >-
        snapshot {{ vm }}+{{ label }} on
        {{ node }}{% if disconnects %}, which is disconnected meanwhile, so the VM can't fail over to it{% endif %}
      files: [device.sh, pause.sh, snapshot.sh]
      args: ["{{ mirror }}", "{% if disconnects %}disconnect{% elif pauses %}pause{% endif %}"]
      more_args: volumes
