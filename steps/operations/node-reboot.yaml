usage: hapair node reboot NODE
title: "Reboot {{ node }}"
why: |
  Drains the node, reboots it and resumes it, even if it was in standby before. If the command is interrupted
  after the reboot, `hapair node resume` finishes it; the same command would reboot the node again.
refused:
  - "`hapair node drain` or `hapair node resume` would be refused"
  - hapair itself runs on that node, and the other one has no hapair to take over
example: { minors: "0", resync: true }
actions:
  - on: "{{ node }}"
    script: { title: "check that {{ node }} will unlock its disks", files: [will_unlock.sh] }
  - include: node-drain
  - on: "{{ peer }}"
    script: { title: "check that {{ peer }} can go on alone", files: [may_go_down.sh], args: ["{{ node }}"] }
  - on: "{{ node }}"
    action:
      node-reboot: { limit: 1800 }
  - include: node-resume
summary: >-
  {{ node }} has rebooted{% if resync %}, and its copies are up to date{% else %}. Its copies may be out of date:
  see `hapair status`{% endif %}.
