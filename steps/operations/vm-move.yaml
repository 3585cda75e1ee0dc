usage: hapair vm move VM NODE
title: "Move {{ vm }} to {{ node }}"
why: |
  Live-migrates the running VM, once Pacemaker's scheduler has confirmed that the VM may run on the target
  node. With one mirror per VM, the guest keeps running on its current node if the migration fails, or if you
  press Ctrl-C. With `prefer` and a stickiness below 100, the cluster then moves the VM back to the node that
  it prefers.
example: { run: "1" }
refused:
  - the VM is not running
  - the target is down, in standby or in maintenance, or a constraint keeps the VM off it
  - the mirror is not connected or has no good copy, or the shared file system is not mounted on the target
  - a pool is full
actions:
  - on: "{{ host }}"
    script:
      title: "move {{ vm }} to {{ node }}"
      files: [locate.sh, migrate.sh, move.sh]
      args: ["{{ vm }}", "{{ node }}", "{{ peer }}", "{{ run }}"]
      timeout: 43200
      progress: true
      cancel: true
