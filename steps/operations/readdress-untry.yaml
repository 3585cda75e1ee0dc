usage: hapair install, with new addresses in the answers
title: End the trial of the new addresses
why: |
  Removes the new addresses that were added for a trial (see `hapair explain readdress-try`), which leaves the
  nodes as they were before.
actions:
  - script: { title: take the new addresses away, files: [address_untry.sh], wait: 240, cuts_network: true }
