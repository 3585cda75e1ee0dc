usage: hapair ups resume
title: "Resume {{ node }}, whose mains are back"
why: |
  Ends the standby that a low battery has caused. DRBD keeps the VMs from using a copy that has not been
  resynchronised.
actions:
  - on: "{{ node }}"
    script: { title: end the standby, files: [unstandby.sh], args: ["{{ node }}"] }
  - on: "{{ node }}"
    script: { title: note that it has ended, files: [unmark.sh], args: [ups-drained] }
