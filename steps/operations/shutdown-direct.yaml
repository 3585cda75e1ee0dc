usage: hapair shutdown, when the cluster can't stop the VMs
title: Shut the pair down without the cluster
why: |
  In maintenance mode, with a full pool, or before a lost node has been fenced, the cluster can't stop the
  VMs, and would not let a node power off either. A UPS can't wait until that problem is resolved. So each
  guest is asked directly to shut down, and then the nodes power themselves off. A guest whose disk is frozen
  can't shut down: it loses what it has not synced, as in a power failure. The VMs start automatically once
  both nodes have booted, unless the cluster is still in maintenance mode.
consent: "{{ obstacle }}. So the guests are shut down directly, and the nodes cut their own power."
refused:
  - no node answers
example: { limit: 300, stop_all: true, obstacle: "The cluster is in maintenance mode" }
actions:
  - script: { title: keep the cluster from starting guests again, files: [hands_off.sh] }
  - script:
      title: ask the guests to shut down
      files: [shut_guests.sh]
      args: ["{{ limit }}"]
      timeout: 86400
  - if: stop_all
    script: { title: let the VMs start after the next boot, files: [lift_stop_all.sh] }
  - script: { title: power off, files: [poweroff.sh], args: [--force, --force] }
summary: The nodes are powering off. `hapair startup` switches them on again.
