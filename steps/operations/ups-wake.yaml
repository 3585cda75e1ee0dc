usage: hapair ups wake
title: "Note that {{ peer }} is on again"
why: |
  Switches on the peer that has left because of its battery, and is repeated until that answers.
actions:
  - on: "{{ node }}"
    script: { title: "stop waiting for {{ peer }}", files: [unmark.sh], args: [ups-peer-left] }
