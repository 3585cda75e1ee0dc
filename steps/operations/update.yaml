usage: hapair update
title: Download the updates
why: |
  Shows the packages that would be upgraded, and downloads them on both nodes. The nodes are then updated one
  after the other, as `hapair explain update-node` describes. The second node is updated only if the pair is
  healthy again after the first. No package is removed, and configuration files that were changed are kept.
consent: One node after the other is drained, upgraded, and restarted by cutting its power.
refused:
  - a node is down; or hapair itself runs on one, and the other has no hapair to take over
  - "`hapair status` reports a problem (--ignore health)"
  - "`hapair node drain` would be refused"
example: { run: "1" }
actions:
  - script:
      title: download the packages
      files: [apt.sh, room.sh, download.sh]
      args: ["{{ run }}"]
      timeout: 7200
