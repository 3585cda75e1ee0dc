usage: hapair backup run [VM...]
title: Back up the VMs
why: |
  Freezes the guest's file systems if it runs a guest agent, takes snapshots of all its volumes at one
  moment, and thaws it. restic then reads the snapshots, and a manifest with the VM's definition comes
  last: a backup without one does not count. The job runs on a node, and goes on if hapair is stopped.
refused:
  - the answers have no `backup`, or `hapair install` has not set it up
  - no node has a copy that is known to be up to date
  - the VM has a configuration of your own (`config`), so that hapair does not know its disks
example: { token: "1", is_new: false }
actions:
  - on: "{{ node }}"
    action:
      backup-job: { title: "back up {{ vm }}", kind: backup, vm: "{{ vm }}", token: "{{ token }}", is_new: "{{ is_new }}" }
