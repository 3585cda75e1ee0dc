usage: hapair vm snapshot VM LABEL --remove
title: "Remove the snapshot {{ label }} of {{ vm }}"
why: |
  Removes the snapshot's volumes, which frees their space in the pool. Needs only the node that has them.
refused:
  - no node that can be reached has this snapshot
example: { label: backup, volumes: [] }
actions:
  - on: "{{ node }}"
    script:
      title: "remove {{ vm }}+{{ label }} on {{ node }}"
      files: [remove_volumes.sh]
      more_args: volumes
