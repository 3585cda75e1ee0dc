usage: hapair vm disk remove VM NUMBER | hapair vm nic remove VM CARD
title: "Take {{ what }} from {{ vm }}"
why: |
  The beginning of both commands. The guest is asked to let go of the device, and has a minute for that.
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
