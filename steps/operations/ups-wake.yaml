usage: hapair ups wake
title: "Note that {{ peer }} is on again"
why: |
  Switches on the peer that has powered off because its battery was low. This is repeated until the peer
  responds.
actions:
  - on: "{{ node }}"
    script: { title: "stop waiting for {{ peer }}", files: [unmark.sh], args: [ups-peer-left] }
