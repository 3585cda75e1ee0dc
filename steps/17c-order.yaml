id: order
title: Give the VMs their order
section: Xen as cluster resource
why: |
  The cluster starts the VMs in the order that `after` and `priority` define, and shuts them down in reverse order.
tutorial: |
  The page has one VM.
trouble:
  - "A VM starts before the VM that it depends on is ready: without a `check`, a VM counts as started as soon as it is switched on."
verify: "`cibadmin -Q -o constraints` lists the constraints hapair-order-*"
needs: [vms]
when: { messaging: corosync }
takes: a few seconds
actions:
  - vm-order: { orders: "{{ supervision.orders }}" }
