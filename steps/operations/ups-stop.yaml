usage: hapair ups stop
title: Shut the VMs down, since the battery runs low
why: |
  Shuts all VMs down in their configured order, and keeps them off until mains power returns, even across a
  reboot. If the cluster can't stop the VMs, each guest is asked directly to shut down (see
  `hapair explain shutdown-direct`); both nodes are then reset, and wait for mains power.
example: { limit: 300, by_cluster: true, directly: false, has_backups: true, run: "1" }
actions:
  - on: "{{ node }}"
    if: by_cluster
    script: { title: tell the cluster to stop them, files: [ups_hold.sh], args: ["on"] }
  - if: has_backups
    script: { title: end the backup jobs, files: [end_backup_jobs.sh], args: ["{{ run }}"] }
  - if: directly
    script: { title: keep the cluster from starting guests again, files: [hands_off.sh] }
  - if: directly
    script: { title: ask the guests to shut down, files: [shut_guests.sh], args: ["{{ limit }}"], timeout: 86400 }
  - if: directly
    script: { title: reset the node, files: [ups_reset.sh] }
