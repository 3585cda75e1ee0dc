usage: hapair ups leave
title: "Take {{ node }} out of the pair before its battery is empty"
why: |
  A node that loses power together with its BMC can't be fenced, and its peer would freeze. So the node powers
  off before its battery is empty, and the peer switches it on again later. If no fencing device can switch
  the node on, the node reboots instead, and waits outside the cluster until mains power returns.
refused:
  - it still runs a VM, or the peer's VMs can't do without it
  - the peer is away, does not watch its UPS, or is leaving too
example: { how: poweroff }
actions:
  - on: "{{ node }}"
    script: { title: "tell {{ peer }}, and run {{ how }}", files: [ups_leave.sh], args: ["{{ peer }}", "{{ how }}"] }
