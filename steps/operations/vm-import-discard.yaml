usage: hapair vm import HOST VM --discard
title: "Give up the import of {{ vm }}"
why: |
  Deletes the imported copy. If the source host does not respond, the guest's QEMU keeps tracking changed
  blocks until QEMU exits, which does no harm.
refused:
  - the VM has been cut over, or its copy is under way
example: { host: old, token: "1", order: "", record: import-of-vm01, way_back: qm unlock 100 }
consent: "The disks of {{ vm }} on this pair are deleted, with anything that it has written here."
actions:
  - on: "{{ node }}"
    action:
      backup-job: { title: "let {{ host }} forget the import", kind: import, vm: "{{ vm }}", token: "{{ token }}", input: "{{ order }}" }
  - script: { title: "keep {{ vm }} from starting", files: [mark.sh], args: ["importing-{{ vm }}"] }
  - script: { title: forget what was copied, files: [unmark.sh], args: ["{{ record }}"] }
summary: "The copy is deleted. If a cut-over has shut the original down, it starts only after this, on {{ host }}: {{ way_back }}"
