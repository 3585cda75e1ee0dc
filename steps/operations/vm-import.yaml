usage: hapair vm import HOST VM
title: "Copy {{ vm }} from {{ host }}"
why: |
  The first node reads the guest's disks over SSH. If the guest is running, its QEMU tracks the blocks that
  change meanwhile, and a later run reads only those blocks. The job continues if hapair exits; after any
  interruption, the same command resumes it.
refused:
  - the guest has other disks than at an earlier run
example: { host: old, token: "1", order: "" }
actions:
  - on: "{{ node }}"
    action:
      backup-job: { title: "copy the disks of {{ vm }}", kind: import, vm: "{{ vm }}", token: "{{ token }}", input: "{{ order }}" }
