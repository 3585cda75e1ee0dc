usage: hapair vm disk add VM SIZE | hapair vm nic add VM BRIDGE
title: "Give the running {{ vm }} its {{ what }}"
why: |
  The end of both commands, once the device is in the answers and in the definition on both nodes.
  If the guest can't take it now, it gets it at its next start.
refused:
  - a node is down, the pool has no room, or a node lacks the bridge
example: { what: disk 2, id: /dev/drbd1001, element: "" }
actions:
  - script:
      title: "attach {{ what }} to {{ vm }}"
      files: [device.sh, attach.sh]
      args: ["{{ vm }}", "{{ id }}", "{{ element }}"]
      timeout: 900
