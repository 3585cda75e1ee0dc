usage: hapair vm start VM
title: "Start {{ vm }}"
why: |
  Sets the VM's target role to Started, and waits until it runs. The cluster chooses the node.
  Works while one node is down.
refused:
  - a node is down, and the other one has no quorum, has not fenced it, or may not run the VM
actions:
  - on: "{{ cluster_node }}"
    script:
      title: "let the cluster run {{ vm }}"
      files: [start.sh]
      args: ["{{ vm }}"]
  - on: "{{ cluster_node }}"
    action:
      node-wait: { for: resources, node: "{{ cluster_node }}", resources: "{{ vm }}", limit: 900 }
