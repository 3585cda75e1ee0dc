usage: hapair vm stop VM
title: "Shut {{ vm }} down"
why: |
  Sets the VM's target role to Stopped, so that it stays off until you start it. A guest that has not
  shut down after its `shutdown_timeout` is forced off. Works while one node is down.
refused:
  - a pool is full, because the stop would hang and the node would be fenced
  - the VM's node is lost and has not been fenced yet
example: { limit: 900 }
actions:
  - on: "{{ cluster_node }}"
    script:
      title: "shut {{ vm }} down"
      files: [locate.sh, stop.sh]
      args: ["{{ vm }}"]
      wait: "{{ limit }}"
