usage: hapair recover dismiss VM
title: "Dismiss the report that {{ vm }} was forced off"
why: |
  `hapair status` reports a guest that did not shut down in time until the guest starts again on that node. This
  command ends the report earlier, on each node that can be reached.
refused:
  - the answers have no such VM
actions:
  - script: { title: "dismiss the report about {{ vm }}", files: [dismiss.sh], args: ["{{ vm }}"] }
