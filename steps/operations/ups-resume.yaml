usage: hapair ups resume
title: "Resume {{ node }}, whose mains are back"
why: |
  Ends the standby that a low battery has caused. DRBD keeps the VMs off a copy that has not caught up.
actions:
  - on: "{{ node }}"
    script: { title: end the standby, files: [unstandby.sh], args: ["{{ node }}"] }
  - on: "{{ node }}"
    script: { title: note that it has ended, files: [unmark.sh], args: [ups-drained] }
