usage: hapair vm import HOST VM --cut-over
title: "Move {{ vm }} here from {{ host }}"
why: |
  Brings the copy up to date, and rehearses the rest of the cut-over while the original guest still runs. Then
  keeps the original from starting again, shuts it down, copies its last writes, and adds the VM to the
  cluster and the answers. Nothing of the original is deleted.
refused:
  - "`hapair vm import HOST VM` would be refused"
  - the cluster would not start a VM now
example: { host: old, token: "1", order: "", way_back: qm unlock 100 }
consent: "{{ vm }} is shut down on {{ host }}, kept from starting there, and started here."
actions:
  - on: "{{ node }}"
    action:
      backup-job: { title: "shut the original down, and copy the rest", kind: import, vm: "{{ vm }}", token: "{{ token }}", input: "{{ order }}" }
  - script: { title: "allow {{ vm }} to start", files: [unmark.sh], args: ["importing-{{ vm }}"] }
summary: |
  {{ vm }} runs here. The original is off, and still on {{ host }}.
  Going back loses all that {{ vm }} writes from now on: `hapair vm stop {{ vm }}`, and there: {{ way_back }}
