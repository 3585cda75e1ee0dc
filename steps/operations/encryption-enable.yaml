usage: hapair encryption enable [--unlock tpm|tang|both] [--tang URL]
title: "Encrypt the pools of {{ node }}"
why: |
  Runs on one node after the other, once the step `encryption` has sealed the key and you have the recovery key. The node
  detaches its copies, puts a LUKS2 header on each device of its pools, and attaches the copies again; only for that moment
  do the VMs have a single current copy. cryptsetup then rewrites every block of each device, including the free ones,
  while the VMs use it. The rewrite continues after a reboot, and the same command waits for its end.
refused:
  - "the pair has `layout: ocfs2`, a node is down, or a mirror is not healthy"
  - a node can't seal its key, because it has no TPM, or because the Tang server is down or runs on the pair
  - the last 8 MiB of a device are in use; the header needs them
example: { minors: "1" }
actions:
  - on: "{{ node }}"
    script: { title: put a LUKS header on each device of the pools, files: [encrypt_begin.sh], timeout: 1800 }
  - on: "{{ node }}"
    action:
      node-wait: { for: synced, node: "{{ node }}", minors: "{{ minors }}", limit: 604800 }
  - on: "{{ node }}"
    script: { title: encrypt the existing data, files: [encrypt_data.sh], timeout: 604800, progress: true }
summary: "The pools of {{ node }} are encrypted."
