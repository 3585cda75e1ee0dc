usage: hapair startup
title: Start the pair
why: |
  Switches on each node that does not answer, through its BMC or fence agent if this machine or the other node
  can reach that device, and waits until the VMs run. The command also reverts an interrupted shutdown.
refused:
  - a node still does not answer after 20 minutes
actions:
  - on: "{{ nodes[0] }}"
    action:
      node-wait: { for: online, node: "{{ nodes[0] }}", limit: 900 }
  - on: "{{ nodes[0] }}"
    action:
      node-wait: { for: online, node: "{{ nodes[1] }}", limit: 900 }
  - on: "{{ nodes[0] }}"
    script:
      title: let the cluster run its resources
      files: [release.sh]
      more_args: nodes
      wait: 30
  - on: "{{ nodes[0] }}"
    action:
      node-wait: { for: started, node: "{{ nodes[0] }}", limit: "{{ evacuation + 600 }}" }
summary: Both nodes are up, and the VMs run.
