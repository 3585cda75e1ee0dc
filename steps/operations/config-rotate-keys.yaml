usage: hapair config rotate-keys
title: Replace the SSH keys of the nodes
why: |
  Stores new keys for Corosync, DRBD and an encrypted link in the configuration, and loads them as an install
  does, while the guests run. Then each node gets a new SSH key for logging in to its peer, and the peer no longer accepts the
  old key. At the end the replaced secrets are removed from the earlier revisions. If the command is
  interrupted, run it again before a node reboots.
refused:
  - a node is down, or a mirror is not healthy
example: { run: "1" }
actions:
  - on: "{{ nodes[0] }}"
    script: { title: "replace the key for {{ nodes[1] }}", files: [ssh_key.sh], args: ["{{ nodes[1] }}", "{{ run }}"] }
  - on: "{{ nodes[1] }}"
    script: { title: "replace the key for {{ nodes[0] }}", files: [ssh_key.sh], args: ["{{ nodes[0] }}", "{{ run }}"] }
summary: Corosync, DRBD and the nodes' SSH have new keys, and so has the link if it is encrypted.
