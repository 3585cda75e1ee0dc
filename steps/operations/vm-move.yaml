usage: hapair vm move VM NODE
title: "Move {{ vm }} to {{ node }}"
why: |
  Migrates the running VM, once Pacemaker's scheduler has confirmed that it may run there. With one mirror
  per VM, the guest runs on where it was if that fails, or if you press Ctrl-C. With `prefer` and a stickiness
  below 100, the cluster then moves it back to the node that it prefers.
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
