usage: hapair alerts test
title: Test the alerts
why: |
  Makes each node that is up send a test message to each destination that `alerts` names, as the node's timer
  would.
refused:
  - the answers have no `alerts`
example: { run: "1" }
actions:
  - script: { title: send a test message, files: [test_alert.sh], args: ["{{ run }}"] }
summary: The messages are sent; check that they have arrived.
