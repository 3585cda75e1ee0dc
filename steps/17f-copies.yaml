id: copies
title: Let the nodes compare the copies of the mirrors
section: Monitoring tool
why: |
  A disk can corrupt a block without reporting an error, and DRBD then still reports both copies as UpToDate. So once a
  month the nodes compare the copies, and keep both versions of each differing block until you choose one. With one
  mirror per VM, the nodes also resynchronise only one mirror at a time, so that twelve mirrors slow the guests down no
  more than one.
trouble:
  - "`hapair status` shows an old date for the last comparison: `journalctl -u hapair-verify-due` on the first node says why."
verify: "`hapair-verify` on either node compares the copies now"
needs: [vms]
when: { init: systemd }
takes: a few seconds
actions:
  - file: { path: &program /usr/local/sbin/hapair-copies, template: drbd/copies.tera, mode: "0755" }
    on_rejoin: messaging
  - file: { path: /usr/local/sbin/hapair-verify, template: alerts/verify.tera, mode: "0755" }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-verify.service, template: alerts/verify.service.tera }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-verify-due.service, template: alerts/verify-due.service.tera }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-verify.timer, template: alerts/verify.timer.tera }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-resync.service, template: drbd/resync.service.tera }
    on_rejoin: messaging
    when: { layout: drbd-per-vm }
  - command:
      title: make systemd reload hapair-verify.timer
      run: [systemctl, daemon-reload]
      unless: [sh, -c, '[ "$(systemctl show --value -p NeedDaemonReload hapair-verify.timer)" != yes ]']
  - service: { name: hapair-verify.timer, enabled: "{{ drbd.compares }}", active: "{{ drbd.compares }}" }
  # An earlier release compared the copies with `drbdadm verify`, and did not save the differing blocks.
  - command:
      title: record both versions of the blocks that `drbdadm verify` has marked
      run: [*program, compare, marked]
      unless: [sh, -c, '! grep -qs " oos:[1-9]" /proc/drbd || [ -e /var/lib/hapair/program-unfit ] || "$1" is-examined', sh, *program]
      timeout: "86400"
      scope: pair
