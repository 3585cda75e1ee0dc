usage: hapair update --release ID
title: "Upgrade {{ node }} to {{ release }}"
why: |
  Upgrades one node to the next release. The cluster services are stopped on that node meanwhile. While the
  nodes run different releases, the node with the older release can't rejoin the cluster once it has left, so
  finish the upgrade on both nodes.
refused:
  - the pair is not healthy, or `hapair node drain` would be refused
example:
  release: debian-13
  suites: [bookworm, trixie]
  packages: []
  modules: [drbd]
  minors: "0"
  resync: true
  drains: true
  upgrades: true
  stops_migration: false
  allows_migration: false
  all_vms: []
actions:
  - on: "{{ node }}"
    if: drains
    script: { title: note that the upgrade has begun, files: [update_note.sh], args: [release, begun] }
  - if: drains
    include: node-drain
  - on: "{{ peer }}"
    if: stops_migration
    script: { title: make the cluster restart the guests that it moves, files: [allow_migrate.sh], args: ["false"], more_args: all_vms }
  - on: "{{ node }}"
    if: drains
    script: { title: note that the node is drained, files: [update_note.sh], args: [release, drained] }
  - on: "{{ node }}"
    if: upgrades
    script: { title: "check that {{ node }} will unlock its disks", files: [will_unlock.sh] }
  - on: "{{ peer }}"
    if: upgrades
    script: { title: "check that {{ peer }} can go on alone", files: [may_go_down.sh], args: ["{{ node }}"] }
  - on: "{{ node }}"
    if: upgrades
    script: { title: stop the cluster on this node, files: [cluster_off.sh], timeout: 3600 }
  - on: "{{ node }}"
    if: upgrades
    script: { title: keep the names of the network interfaces, files: [pin_names.sh] }
  - on: "{{ node }}"
    if: upgrades
    script:
      title: "switch the package sources to {{ suites[1] }}"
      files: [next_release.sh, switch_sources.sh]
      args: ["{{ suites[0] }}", "{{ suites[1] }}"]
      timeout: 1800
  - on: "{{ node }}"
    if: upgrades
    script: { title: upgrade the packages, files: [apt.sh, next_release.sh, upgrade.sh], more_args: packages, timeout: 28800 }
  - on: "{{ node }}"
    if: upgrades
    script: { title: check that the newest kernel has what the pair needs, files: [kernel.sh], more_args: modules }
  # Those of hapair's files that differ in the new release are written here.
  - on: "{{ node }}"
    if: upgrades
    action:
      node-reboot: { limit: 1800 }
  - on: "{{ node }}"
    script: { title: note that the node has booted, files: [update_note.sh], args: [release, booted] }
  - on: "{{ node }}"
    script: { title: start the cluster on this node, files: [cluster_on.sh], timeout: 900 }
  - on: "{{ peer }}"
    if: allows_migration
    script: { title: let the cluster move the guests live again, files: [allow_migrate.sh], args: ["true"], more_args: all_vms }
  - include: node-resume
  - on: "{{ node }}"
    script: { title: note that only the proof of its fencing is left, files: [update_note.sh], args: [release, upgraded] }
summary: "{{ node }} runs {{ release }}, and is back in the pair."
