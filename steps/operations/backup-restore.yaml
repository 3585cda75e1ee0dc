usage: hapair backup restore VM [--id ID] [--as NAME]
title: "Restore {{ vm }} from the backup {{ id }}"
why: |
  Creates the VM as the backup describes it, writes its disks, and only then adds it to the answers and the
  cluster. If the VM exists, its disks are overwritten and its definition stays; you have to type the VM's
  name to confirm that. If the restore is interrupted, the same command continues it.
refused:
  - the pool has no room
  - the VM exists and is running, lacks one of the disks, or has a smaller one
example: { id: 0123abcd, source: vm01, token: "1", generation: ID, volumes: "", peer_volumes: "", from_copy: false, is_new: false, overwrites: true }
actions:
  - script:
      title: keep the VM from starting until its disks are complete
      files: [restore_note.sh]
      args: ["{{ vm }}", "{{ id }} {{ source }} {{ token }} begun{% if from_copy %} --copy{% endif %}"]
  - script: { title: "renew the generation id, if it has one", files: [new_generation.sh], args: ["{{ vm }}", "{{ generation }}"] }
  - on: "{{ node }}"
    action:
      backup-job:
        title: "write the disks of {{ vm }}"
        kind: restore
        vm: "{{ vm }}"
        token: "{{ token }}"
        args: "{{ volumes }}"
  - on: "{{ peer }}"
    if: peer_volumes
    action:
      backup-job:
        title: "write the TPM of {{ vm }}"
        kind: restore
        vm: "{{ vm }}"
        token: "{{ token }}"
        args: "{{ peer_volumes }}"
  - if: is_new
    script:
      title: note that its disks are complete
      files: [restore_note.sh]
      args: ["{{ vm }}", "{{ id }} {{ source }} {{ token }} written{% if from_copy %} --copy{% endif %}"]
  - if: overwrites
    script: { title: allow the VM to start again, files: [restore_note.sh], args: ["{{ vm }}"] }
summary: "{% if is_new %}Its disks are written.{% else %}{{ vm }} is restored. It is off; start it with `hapair vm start {{ vm }}`.{% endif %}"
