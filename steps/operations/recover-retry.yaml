usage: hapair recover retry RESOURCE
title: "Let the cluster try {{ resource }} again"
why: |
  The cluster clears the recorded failures of a VM or another resource, probes the resource on both nodes, and
  starts it if it should run. A resource that is running is left alone. Works while one node is down.
refused:
  - the cluster does not answer
example: { resource: vm01, run: "1" }
actions:
  - on: "{{ cluster_node }}"
    script: { title: "clear the failures of {{ resource }}", files: [cleanup.sh], args: ["{{ resource }}", "{{ run }}"] }
summary: "`hapair status` shows whether it works now."
