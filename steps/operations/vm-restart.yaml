usage: hapair vm restart VM [--force]
title: "Restart {{ vm }}"
why: |
  Shuts the VM down, or with --force forces it off, and starts it again. Unlike a reboot in the guest, this
  applies the changes that wait for a restart. The cluster chooses the node. A VM that is off is only started,
  so the same command continues after an interruption.
refused:
  - the VM could not be stopped, or not be started afterwards
  - the cluster does not manage the VM, as in maintenance mode
example: { limit: 900, shuts_down: true, cuts_power: false, begins_stop: true }
actions:
  - include: vm-stop
    if: shuts_down
  - include: vm-power-off
    if: cuts_power
  - include: vm-start
