usage: hapair update, hapair node replace NODE
title: "Restart {{ node }} through its fencing device"
why: |
  Flushes the drained node's writes to disk, has the peer fence the node, and records the result as the node's
  fencing proof.
refused:
  - a VM runs on the node, or a mirror is not up to date
example: { run: "1", method: ipmi, proof: "1" }
actions:
  - on: "{{ node }}"
    script: { title: write everything to disk, files: [flush.sh], args: ["{{ run }}"] }
  - action:
      fencing-shot: &trial
        nodes: ["{{ nodes[0] }}", "{{ nodes[1] }}"]
        victim: "{{ node }}"
        method: "{{ method }}"
        renews: "{{ proof }}"
  - action:
      fencing-proof: *trial
