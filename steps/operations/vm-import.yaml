usage: hapair vm import HOST VM
title: "Copy {{ vm }} from {{ host }}"
why: |
  The first node reads the guest's disks over SSH. A running guest's QEMU marks what is written meanwhile, and
  a later run reads only that. The job goes on if hapair ends; after any interruption the same command continues.
refused:
  - the guest has other disks than at an earlier run
example: { host: old, token: "1", order: "" }
actions:
  - on: "{{ node }}"
    action:
      backup-job: { title: "copy the disks of {{ vm }}", kind: import, vm: "{{ vm }}", token: "{{ token }}", input: "{{ order }}" }
