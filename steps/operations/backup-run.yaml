usage: hapair backup run [VM...]
title: Back up the VMs
why: |
  Freezes the guest's file systems if the guest runs a guest agent, takes snapshots of all its volumes at the
  same moment, and thaws the file systems. restic then reads the snapshots. A manifest with the VM's
  definition is written last; a backup without a manifest does not count. The job runs on a node, and
  continues if hapair is stopped.
refused:
  - the answers have no `backup`, or `hapair install` has not set it up
  - no node has a copy that is known to be up to date
  - the VM has a configuration of your own (`config`), so that hapair does not know its disks
example: { token: "1", is_new: false }
actions:
  - on: "{{ node }}"
    action:
      backup-job: { title: "back up {{ vm }}", kind: backup, vm: "{{ vm }}", token: "{{ token }}", is_new: "{{ is_new }}" }
