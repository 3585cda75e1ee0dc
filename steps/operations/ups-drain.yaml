usage: hapair ups drain
title: "Drain {{ node }}, whose battery runs low"
why: |
  Moves the node's VMs to its peer, which has power. Its standby ends by itself when the mains are back.
refused:
  - as `hapair node reboot`
example: { is_own_standby: true }
actions:
  - on: "{{ node }}"
    if: is_own_standby
    script: { title: note that the UPS is the reason, files: [mark.sh], args: [ups-drained] }
  - include: node-drain
