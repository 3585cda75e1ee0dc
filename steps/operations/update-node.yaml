usage: hapair update
title: "Update {{ node }}"
why: |
  Updates one node. The node is restarted through its fencing device, which renews the proof that the fencing
  works. If there is no valid fencing proof, the node is rebooted normally instead.
refused:
  - the pair is not healthy, or `hapair node drain` would be refused
example: { run: "1", minors: "0", resync: true, modules: [drbd], method: ipmi, proof: "1", fence: true, reboot: false }
actions:
  - on: "{{ node }}"
    script: { title: note that the update has begun, files: [update_note.sh], args: [update, "{{ proof }}"] }
  - include: node-drain
  - on: "{{ node }}"
    script: { title: upgrade the packages, files: [apt.sh, upgrade.sh], timeout: 14400 }
  - on: "{{ node }}"
    script: { title: check that the newest kernel has what the pair needs, files: [kernel.sh], more_args: modules }
  - on: "{{ node }}"
    script: { title: "check that {{ node }} will unlock its disks", files: [will_unlock.sh] }
  - on: "{{ peer }}"
    script: { title: "check that {{ peer }} can go on alone", files: [may_go_down.sh], args: ["{{ node }}"] }
  - if: fence
    include: node-fence
  - on: "{{ node }}"
    if: reboot
    action:
      node-reboot: { limit: 1800 }
  - include: node-resume
  - on: "{{ node }}"
    script: { title: note that the update is complete, files: [update_note.sh] }
summary: "{{ node }} is up to date, and back in the pair."
