usage: hapair vm disk remove VM NUMBER | hapair vm nic remove VM CARD
title: "Take {{ what }} from {{ vm }}"
why: |
  The first part of `vm disk remove` and `vm nic remove`. The guest is asked to release the device, and has a
  minute to do so.
refused:
  - the guest keeps the device, or its agent says that the disk is mounted
  - the disk is on SATA, and the guest runs
example: { what: disk 2, id: /dev/drbd1001 }
actions:
  - script:
      title: "detach {{ what }} from {{ vm }}"
      files: [device.sh, detach.sh]
      args: ["{{ vm }}", "{{ id }}"]
      timeout: 900
