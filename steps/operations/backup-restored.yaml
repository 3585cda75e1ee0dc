usage: hapair backup restore VM
title: "Start the restored VM {{ vm }}"
why: |
  Finishes a restore that has created a new VM, once the VM is in the answers and the cluster.
refused:
  - "`hapair vm start` would be refused"
actions:
  - include: vm-start
  - script: { title: note that the restore is complete, files: [restore_note.sh], args: ["{{ vm }}"] }
summary: "{{ vm }} is restored, and running."
