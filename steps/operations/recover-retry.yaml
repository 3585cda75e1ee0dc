usage: hapair recover retry RESOURCE
title: "Let the cluster try {{ resource }} again"
why: |
  The cluster forgets the failures of a VM or another resource, checks it on both nodes, and starts it
  if it should run. One that runs is left alone. Works while one node is down.
refused:
  - the cluster does not answer
example: { resource: vm01, run: "1" }
actions:
  - on: "{{ cluster_node }}"
    script: { title: "clear the failures of {{ resource }}", files: [cleanup.sh], args: ["{{ resource }}", "{{ run }}"] }
summary: "`hapair status` shows whether it works now."
