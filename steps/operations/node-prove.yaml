usage: hapair node replace NODE, with another BMC
title: "Prove that {{ node }} can be fenced"
why: |
  A proof holds for one configuration of the fencing. After a change, one node after the other is
  drained and fenced, while the VMs run on its peer.
refused:
  - "`hapair node drain` would be refused"
example: { run: "1", minors: "0", resync: true, method: ipmi, proof: none }
actions:
  - include: node-drain
  - include: node-fence
  - include: node-resume
summary: "It is proved that {{ node }} can be fenced."
