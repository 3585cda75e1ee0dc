usage: hapair backup verify VM [--id ID]
title: "Try the backup {{ id }} of {{ vm }}"
why: |
  Restores the backup into temporary disks on the node where the VM does not run, and boots it there
  without a network. It has come up when its guest agent starts, or its console shows a login prompt.
  Without such an answer, the boot is not confirmed. Then all of it is removed again.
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
