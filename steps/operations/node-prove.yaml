usage: hapair node replace NODE, with another BMC
title: "Prove that {{ node }} can be fenced"
why: |
  A fencing proof is valid for one fencing configuration only. After that configuration changes, each node in
  turn is drained and fenced, while the VMs run on its peer.
refused:
  - "`hapair node drain` would be refused"
example: { run: "1", minors: "0", resync: true, method: ipmi, proof: none }
actions:
  - include: node-drain
  - include: node-fence
  - include: node-resume
summary: "It is proved that {{ node }} can be fenced."
