id: order
title: Give the VMs their order
section: Xen as cluster resource
why: |
  With `after` and `priority`, the cluster starts the VMs in that order and shuts them down in reverse.
tutorial: |
  The page has one VM.
trouble:
  - "A VM starts before the one that it needs can be used: without a `check`, that one counts as started when it has been switched on."
verify: "`cibadmin -Q -o constraints` lists the constraints hapair-order-*"
needs: [vms]
when: { messaging: corosync }
takes: a few seconds
actions:
  - vm-order: { orders: "{{ supervision.orders }}" }
