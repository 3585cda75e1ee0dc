usage: hapair install, with new addresses in the answers
title: Try the new addresses
why: |
  While the guests run, each node gets its new addresses beside the old ones. The nodes have to reach each
  other at the new addresses, and hapair has to be able to log in. If that fails or a node becomes
  unreachable, the nodes remove the new addresses automatically.
refused:
  - an address is in use, or a new gateway does not answer
example: { changes: [], targets: [], run: "1" }
actions:
  - script: { title: add the new addresses for three minutes, files: [network_files.sh, address.sh, address_try.sh], args: ["{{ run }}"], more_args: changes, wait: 240, cuts_network: true }
  - script: { title: reach the other node there, files: [address_reach.sh], more_args: targets }
