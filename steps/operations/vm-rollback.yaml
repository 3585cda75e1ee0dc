usage: hapair vm rollback VM LABEL
title: "Roll the disk of {{ vm }} back to {{ label }}"
why: |
  Writes the snapshot to the VM's disks through DRBD, so that both copies get it. If the rollback is
  interrupted, the VM can't start until you have run the command again.
consent: "Everything that {{ vm }} has written since the snapshot {{ label }} is lost."
refused:
  - the VM has no mirror of its own, or the two copies are not equal
  - the VM has not been stopped, or the snapshot is on a node that is down
  - a disk was added or has grown since the snapshot
example: { label: backup, run: "1", generation: ID, copy_program: "", volumes: [] }
actions:
  - script:
      title: keep the VM from starting until its disk is complete again
      files: [rollback_note.sh]
      args: ["{{ vm }}", "{{ label }} {{ run }} begun", "{{ label }} {{ run }} done"]
  - script: { title: "renew the generation id, if it has one", files: [new_generation.sh], args: ["{{ vm }}", "{{ generation }}"] }
  - on: "{{ node }}"
    script:
      title: "write the snapshot {{ label }} to the disk of {{ vm }}, through DRBD"
      files: [as_primary.sh, rollback.sh]
      args: ["{{ vm }}", "{{ label }} {{ run }} done", "{{ mirror }}", "{{ copy_program }}"]
      more_args: volumes
      timeout: 86400
  - script:
      title: allow the VM to start again
      files: [rollback_note.sh]
      args: ["{{ vm }}", "{{ label }} {{ run }} done", "{{ label }} {{ run }} done"]
summary: The VM is off; start it with `hapair vm start`.
