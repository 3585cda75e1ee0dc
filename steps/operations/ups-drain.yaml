usage: hapair ups drain
title: "Drain {{ node }}, whose battery runs low"
why: |
  Moves the node's VMs to its peer, which has power. The drained node's standby ends automatically when mains
  power returns.
refused:
  - as `hapair node reboot`
example: { is_own_standby: true }
actions:
  - on: "{{ node }}"
    if: is_own_standby
    script: { title: note that the UPS is the reason, files: [mark.sh], args: [ups-drained] }
  - include: node-drain
