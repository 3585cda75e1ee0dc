usage: hapair ups start
title: Start the VMs, since the mains are back
why: |
  Reverts `hapair ups stop`, so that the VMs start again. A VM that you have stopped stays off.
actions:
  - on: "{{ node }}"
    script: { title: let the cluster run its resources, files: [ups_hold.sh], args: ["off"] }
