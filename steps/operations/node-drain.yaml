usage: hapair node drain NODE
title: "Drain {{ node }}"
why: |
  Moves the node's VMs to the other node, and puts the drained node into standby, which persists across
  reboots. With one mirror per VM, a move that fails or is cancelled ends the drain, and no guest is stopped.
refused:
  - the other node is down, takes no VMs, or lacks a good copy of a mirror
  - the cluster has no quorum or is in maintenance mode, or a pool is full
  - a VM can't move live (--ignore live-migration)
  - the other node has too little memory for all VMs (--ignore memory-short)
  - the pair has a witness, and the other node lacks its vote (--ignore witness, if the node stays up)
actions:
  - on: "{{ node }}"
    if: movable
    script:
      title: "move the VMs to {{ peer }}"
      files: [locate.sh, migrate.sh, standby.sh, evacuate.sh]
      args: ["{{ node }}", "{{ peer }}", "{{ movable }}"]
      timeout: 172800
      progress: true
      cancel: true
  - on: "{{ peer }}"
    script:
      title: "put {{ node }} into standby"
      files: [standby.sh]
      args: ["{{ node }}"]
  - on: "{{ peer }}"
    action:
      node-wait: { for: drained, node: "{{ node }}", limit: 172800 }
  - on: "{{ peer }}"
    if: vms
    action:
      node-wait: { for: resources, node: "{{ peer }}", resources: "{{ vms }}", limit: 900 }
summary: "{{ node }} is in standby. The VMs of {{ peer }} can't fail over until you run `hapair node resume {{ node }}`."
