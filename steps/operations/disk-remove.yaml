usage: hapair vm disk remove VM NUMBER
title: "Delete disk {{ number }} of {{ vm }}"
why: |
  Removes the disk's volume from the VM's mirror, which stays connected, and deletes the volume with its
  snapshots on both nodes. By then neither the guest nor its definition has that disk. If the removal is
  interrupted, the same command continues.
refused:
  - it is the disk that the guest boots from
  - the pair has no KVM with a mirror for each VM, a node is down, or the two copies are not equal
example: { number: 2, minor: 1001, volumes: [] }
actions:
  # Each stage finishes on both nodes before the next begins: DRBD disconnects if it gets a request for a volume that it no longer has.
  - script: { title: "demote /dev/drbd{{ minor }}", files: [drop_volume.sh], args: ["{{ minor }}", secondary, "ro:Primary/"] }
  - script: { title: "detach /dev/drbd{{ minor }} from its disk", files: [drop_volume.sh], args: ["{{ minor }}", detach, "ds:[^D]"], wait: 60 }
  - script: { title: "remove /dev/drbd{{ minor }}", files: [drop_volume.sh], args: ["{{ minor }}", del-minor, ""] }
  - script: { title: forget what differed between its copies, files: [forget_copies.sh], args: ["vm-{{ vm }}", "{{ minor }}"] }
  - script: { title: delete the volume and its snapshots, files: [remove_volumes.sh], more_args: volumes }
