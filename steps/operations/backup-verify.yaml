usage: hapair backup verify VM [--id ID]
title: "Try the backup {{ id }} of {{ vm }}"
why: |
  Restores the backup into temporary disks on the node where the VM does not run, and boots the restored VM
  there without a network. The boot is confirmed when its guest agent starts, or its console shows a login
  prompt. Without either sign, the boot is not confirmed. In both cases the temporary VM and its disks are
  then removed.
refused:
  - the node has too little free memory
  - the backup is of another hypervisor
example: { id: 0123abcd, token: "1", args: "", config: "" }
actions:
  - on: "{{ node }}"
    action:
      backup-job:
        title: "restore a copy of {{ vm }}, and boot it without a network"
        kind: verify
        vm: "{{ vm }}"
        token: "{{ token }}"
        args: "{{ args }}"
        input: "{{ config }}"
