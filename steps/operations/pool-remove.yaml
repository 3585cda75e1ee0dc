usage: hapair pool remove NAME
title: "Remove the pool {{ pool }}"
why: |
  Removes the pool's volume group on each node, and then removes the pool from the answers. An encrypted device loses
  its key, so its old blocks can't be read any more. Other devices are not overwritten.
refused:
  - the pool is `main`, or a node is down
  - the pool has a disk or a snapshot of a VM, even of a VM that was removed
example: { pool: archive, pools: [{ group: hapair_archive }] }
actions:
  - script: { title: "remove the volume group {{ pools[0].group }}", files: [remove_pool.sh], args: ["{{ pools[0].group }}"] }
summary: "The pool {{ pool }} is gone. To use its devices for another pool, confirm with --erase."
