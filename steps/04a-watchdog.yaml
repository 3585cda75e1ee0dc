id: watchdog
title: Let each node's watchdog reset it once
section: Setting up STONITH device
why: |
  With the fencing method `watchdog`, a node that has lost quorum or hangs is reset by its own watchdog, and its peer
  only waits for that reset. Some mainboards offer a watchdog that never resets anything, and then both nodes could run
  the same VM. So each node lets its watchdog expire once, as a test. Only then does hapair enable SBD, the daemon that
  feeds the watchdog.
warnings:
  - Each node is reset once, without a shutdown.
trouble:
  - "The node is not reset: the watchdog may be disabled in the firmware. With a BMC, the driver ipmi_watchdog provides another watchdog."
verify: "`cat /var/lib/hapair/watchdog-test` ends with `armed`, and `systemctl is-enabled sbd` says enabled"
needs: [hosts]
when: { watchdog: set }
takes: as long as a reboot
actions:
  - file:
      path: "{{ platform.paths.sbd_default }}"
      template: corosync/watchdog.tera
  - packages:
      names: "{{ platform.packages.fencing_sbd }}"
      hold: sbd
  - command:
      title: check that the watchdog is one of the hardware
      run: &usable
        - sh
        - -c
        - |
          {{ fencing.softdog }}
          [ -c "$1" ] || { echo "there is no watchdog $1: load the driver of the mainboard's, and add it to /etc/modules" >&2; exit 1; }
          [ "$2" = true ] || ! softdog "$1" ||
              { echo "the watchdog $1 is softdog, a timer of the kernel itself: it does not reset a node whose kernel hangs" >&2; exit 1; }
        - sh
        - "{{ fencing.self_reset }}"
        - "{{ fencing.accept_softdog }}"
      unless: *usable
  - watchdog-reset:
      device: "{{ fencing.self_reset }}"
      seconds: "{{ timing.watchdog }}"
  # Without the watchdog, neither SBD nor the cluster would start.
  - command:
      title: check that the watchdog is there after a boot
      run: *usable
      unless: *usable
