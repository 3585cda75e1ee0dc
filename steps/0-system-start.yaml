id: system-start
title: Start the installed system
section: OS installation
why: |
  The rest of the install runs on the installed system. The stick may stay in: the image's boot menu starts an installed
  system by default. If hapair itself runs on the live system, it continues on the same console after the reboot.
tutorial: |
  Ubuntu's installer ends with a reboot.
trouble:
  - "The node does not come back: look at its console. If the firmware finds nothing to boot, put the system disks into its boot order."
  - "The node is up, but does not answer: `interfaces` names the wrong network interface. Correct /etc/network/interfaces at the console."
verify: "`findmnt /` shows ext4 on the second partition of the system disk, or on its RAID"
needs: [system-files]
when: { system_disks: set }
takes: as long as the servers need to reboot
actions:
  - system-start: { last: "{{ system.last_to_reboot }}", template: system/hand-over.tera }
