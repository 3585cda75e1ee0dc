usage: hapair node replace-disk NODE
title: "Let go of the failed disk of {{ node }}"
why: |
  Removes the devices of a pool whose disk has failed or was pulled, so that a hot-swap disk can be replaced
  without a reboot. The VMs on that node keep running from the other node's copy. A pool that works stays as
  it is.
refused:
  - a program other than DRBD has one of the old volumes open
actions:
  - on: "{{ node }}"
    script:
      title: detach the mirrors from the old pool, and remove its devices
      files: [release_pool.sh]
      args: ["{{ group }}"]
