id: xen-boot
title: Boot both nodes into Xen, one after the other
section: Xen system
why: |
  Xen starts only with a reboot. The second node reboots only when the first is back, so one node is always up, and a
  mistake in the boot loader's configuration affects only one node.
tutorial: |
  "Reboot the system with Xen hypervisor". The page does not say how to see that it worked: /proc/xen/capabilities
  contains `control_d`, and the boot id has changed. hapair distinguishes a node that comes back without Xen (GRUB chose
  another entry, or Xen failed to start) from one that does not come back at all.
warnings:
  - Both nodes reboot. Whatever else runs on them is stopped.
trouble:
  - "The node comes back without Xen: the boot loader fell back to another entry. Its menu on the console shows why."
  - "The node does not come back: look at its console; the other node was not touched."
verify: "`xl info` shows xen_version, `xl list` shows Domain-0 (Ubuntu 7.10: `xm info`, `xm list`)"
needs: [xen]
when: { hypervisor: xen }
on: in-turn
takes: one reboot of each node, at most 15 minutes
actions:
  - reboot:
      into: xen
  # On a machine that ran Xen before: xend reads its configuration only when it starts.
  - command:
      title: make xend accept VMs from the other node
      run: [/etc/init.d/xend, restart]
      unless: [sh, -c, "grep -q ' [0-9A-F]*:1F42 [0-9A-F]*:0000 0A ' /proc/net/tcp"]
      wait: "60"
    when: { toolstack: xend }
