usage: hapair shutdown
title: Shut the pair down
why: |
  Shuts the VMs down where they run, and then powers both nodes off: no VM is migrated, no node is fenced, and
  both copies are equal. Once both nodes have booted, the VMs start automatically. Works while one node is
  down. Any other run of hapair is interrupted, not waited for. If the cluster can't stop the VMs, see
  `hapair explain shutdown-direct`.
consent: All VMs are shut down, and the nodes are powered off.
refused:
  - no node answers
example: { limit: 900, members: [], cluster_runs: true, first_is_up: true, second_is_up: true, has_backups: true, run: "1" }
actions:
  - if: has_backups
    script: { title: end the backup jobs, files: [end_backup_jobs.sh], args: ["{{ run }}"] }
  - on: "{{ cluster_node }}"
    if: cluster_runs
    script:
      title: shut all VMs down
      files: [stop_all.sh]
      wait: "{{ limit }}"
  - on: "{{ cluster_node }}"
    if: cluster_runs
    script:
      title: keep them off until the next boot
      files: [hold.sh]
      more_args: members
  - on: "{{ nodes[1] }}"
    if: second_is_up
    script: { title: power off, files: [poweroff.sh] }
  - on: "{{ nodes[0] }}"
    if: first_is_up
    script: { title: power off, files: [poweroff.sh] }
summary: The VMs are off, and the nodes are powering off. `hapair startup` switches them on again.
