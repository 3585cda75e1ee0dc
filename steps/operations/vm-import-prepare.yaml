usage: hapair vm import HOST VM
title: "Make room for {{ vm }} of {{ host }}"
why: |
  Each import begins by creating the VM's mirror and files. The VM is not yet in the cluster or the answers.
refused:
  - the pair has no KVM with a mirror for each VM, a node is down, or there is no room
  - the name is in use, or a removed VM of that name has left its disk
  - "`hapair vm import HOST` shows something in its way"
example: { host: old, record: import-of-vm01, is_new: true, is_open: true, is_esxi: true, binds_names: true, packages: { mirror: "" } }
actions:
  - if: is_new
    script: { title: forget an earlier import, files: [unmark.sh], args: ["{{ record }}"] }
  - if: is_open
    script: { title: "keep {{ vm }} from starting until its cut-over", files: [mark.sh], args: ["importing-{{ vm }}"] }
  - on: "{{ node }}"
    if: is_esxi
    action:
      packages: { names: sshfs }
  - on: "{{ node }}"
    if: binds_names
    action:
      packages: { names: guestfish libguestfs-xfs }
