usage: hapair install, with new addresses in the answers
title: End the trial of the new addresses
why: |
  Leaves the nodes as they were before `hapair explain readdress-try`.
actions:
  - script: { title: take the new addresses away, files: [address_untry.sh], wait: 240, cuts_network: true }
