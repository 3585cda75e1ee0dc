usage: hapair vm disk add VM SIZE | hapair vm nic add VM BRIDGE
title: "Give the running {{ vm }} its {{ what }}"
why: |
  The last part of `vm disk add` and `vm nic add`, once the device is in the answers and in the VM's
  definition on both nodes. If the device can't be hot-plugged, the guest gets it at its next start.
refused:
  - a node is down, the pool has no room, or a node lacks the bridge
example: { what: disk 2, id: /dev/drbd1001, element: "" }
actions:
  - script:
      title: "attach {{ what }} to {{ vm }}"
      files: [device.sh, attach.sh]
      args: ["{{ vm }}", "{{ id }}", "{{ element }}"]
      timeout: 900
