usage: hapair node resume NODE
title: "Resume {{ node }}"
why: |
  Ends the node's standby, and waits until DRBD has copied what was written during the standby. If the other
  node is down, the command only ends the standby.
refused:
  - the node is down, or the cluster is in maintenance mode
  - a mirror can't catch up by itself, after a split brain or a disk failure (--ignore resync)
example: { minors: "0", resync: true }
actions:
  - on: "{{ node }}"
    action:
      node-wait: { for: online, node: "{{ node }}", limit: 900 }
  # If DRBD keeps running during the standby, it resynchronises before a VM that prefers this node moves back.
  - on: "{{ node }}"
    if: resync_first
    action:
      node-wait: { for: connected, node: "{{ node }}", minors: "{{ minors }}", limit: 900 }
  - on: "{{ node }}"
    if: resync_first
    action:
      node-wait: { for: synced, node: "{{ node }}", minors: "{{ minors }}", limit: 604800 }
  - on: "{{ node }}"
    script:
      title: "end the standby of {{ node }}"
      files: [unstandby.sh]
      args: ["{{ node }}"]
      wait: 30
  - on: "{{ node }}"
    if: resync_last
    action:
      node-wait: { for: connected, node: "{{ node }}", minors: "{{ minors }}", limit: 900 }
  - on: "{{ node }}"
    if: resync_last
    action:
      node-wait: { for: synced, node: "{{ node }}", minors: "{{ minors }}", limit: 604800 }
  - on: "{{ node }}"
    if: resync
    action:
      node-wait: { for: ready, node: "{{ node }}", limit: "{{ evacuation }}" }
summary: >-
  {{ node }} is out of standby{% if resync %}, and its copies are up to date{% else %}. Its copies may be out of
  date: see `hapair status`{% endif %}.
