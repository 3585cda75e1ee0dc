usage: hapair install, with new addresses in the answers
title: Give the nodes their new addresses
why: |
  Runs after the trial of the new addresses (see `hapair explain readdress-try`), and replaces the addresses
  in the nodes' network configuration files. Corosync and DRBD can't change their addresses while they run, so
  if those addresses change, the VMs are shut down; the install then starts everything again. If the change is
  interrupted, the same command continues it.
refused:
  - a node is down, a mirror is not healthy, or the cluster can't stop the VMs
  - with OCFS2, the address is one of the cluster's
example: { changes: [], members: [], stops: true, cluster_runs: true, limit: 900 }
actions:
  - on: "{{ cluster_node }}"
    if: cluster_runs
    script: { title: shut all VMs down, files: [stop_all.sh], wait: "{{ limit }}" }
  - on: "{{ cluster_node }}"
    if: cluster_runs
    script: { title: keep them off until the cluster starts again, files: [hold.sh], more_args: members }
  - if: stops
    script: { title: stop the cluster, files: [cluster_stop.sh], args: [pacemaker, corosync], timeout: 900 }
  - if: stops
    script: { title: stop the mirrors, files: [cluster_stop.sh], args: [hapair-drbd], timeout: 900 }
  - if: stops
    script: { title: switch hapair's packet filter off until it has the new addresses, files: [firewall_off.sh] }
  - if: stops
    script: { title: remove any tunnel between the old addresses, files: [tunnel_off.sh] }
  - script: { title: write the new addresses, files: [network_files.sh, address.sh, address_save.sh], more_args: changes, wait: 240, cuts_network: true }
  - script: { title: take the old addresses away, files: [network_files.sh, address.sh, address_drop.sh], more_args: changes, wait: 240, cuts_network: true }
summary: The nodes have their new addresses; the install goes on.
