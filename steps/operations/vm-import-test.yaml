usage: hapair vm import HOST VM --test
title: "Copy {{ vm }} from {{ host }}, and try it"
why: |
  Brings the imported copy up to date, and boots a snapshot of it without a network, as `hapair backup verify`
  does.
refused:
  - "`hapair vm import HOST VM` would be refused"
example: { host: old, token: "1", order: "" }
actions:
  - on: "{{ node }}"
    action:
      backup-job: { title: "copy the disks of {{ vm }}, and boot them without a network", kind: import, vm: "{{ vm }}", token: "{{ token }}", input: "{{ order }}" }
