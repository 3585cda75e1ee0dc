id: prepare
title: Repair what the installer has left unfit for a server
section: Operating system
why: |
  Each item of `fix` in the answers allows one repair. `sources`: an installation from DVD leaves the DVD as a package
  source, which apt can no longer read. hapair comments that line out, and adds Debian's own sources with their security
  updates, unless another source has Debian's packages. `clock`: without an NTP client the nodes' clocks drift apart, so
  hapair starts systemd-timesyncd unless another client runs. `sleep`: a desktop environment suspends an idle node,
  which its peer would then fence. `watchdog`: not every watchdog driver is loaded automatically, so the drivers that
  fit the hardware are tried at each boot.
tutorial: |
  The page begins with an installed system.
trouble:
  - "`no driver has given it a watchdog`: look for a setting in the firmware, often called WDT or TCO timer; `dmesg` says why a driver failed."
verify: "`apt-get update` succeeds; `timedatectl` shows `NTP service: active`; `systemctl is-enabled sleep.target` says masked; `wdctl` names the watchdog"
when: { fix: set }
takes: seconds
actions:
  - file:
      path: &sources /usr/local/sbin/hapair-sources
      template: prepare/sources.tera
      mode: "0755"
    when: { fix_sources: set }
  - command:
      title: replace the installer's DVD by Debian's package sources
      run: [*sources, replace]
      # Separate from the script, because `undo` runs this check too, and may find the script of an earlier release.
      unless: [sh, -c, '[ -e /var/lib/hapair/sources-replaced ] && ! grep -qs "^[^#]*cdrom:" /etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources']
      undo: [*sources, restore]
    when: { fix_sources: set }
  - packages:
      names: systemd-timesyncd|chrony|ntpsec|openntpd
    when: { fix_clock: set }
  - command:
      title: start an NTP client
      run:
        - sh
        - -c
        - |
          for unit in chrony ntpsec openntpd systemd-timesyncd; do systemctl -q enable --now $unit 2>/dev/null && break; done
          systemctl -q is-active $unit || systemctl start $unit || exit
          # The next run compares the clocks. If no server answers, that one says so.
          for _ in $(seq 15); do [ "$(timedatectl show -P NTPSynchronized 2>/dev/null)" = no ] || break; sleep 1; done
      unless: [systemctl, -q, is-active, chrony, ntpsec, openntpd, systemd-timesyncd]
    when: { fix_clock: set }
  - command:
      title: keep the machine from suspending
      run: [sh, -c, 'mkdir -p /var/lib/hapair && : >/var/lib/hapair/sleep-masked && systemctl -q mask sleep.target']
      unless: [test, -L, /etc/systemd/system/sleep.target]
      undo: [sh, -c, '[ -e /var/lib/hapair/sleep-masked ] || exit 0; systemctl -q unmask sleep.target && rm /var/lib/hapair/sleep-masked']
    when: { fix_sleep: set }
  - file:
      path: /usr/local/sbin/hapair-watchdog-driver
      template: prepare/watchdog-driver.tera
      mode: "0755"
    when: { fix_watchdog: set }
  - file:
      path: /etc/systemd/system/hapair-watchdog-driver.service
      template: prepare/watchdog-driver.service.tera
    when: { fix_watchdog: set }
  - service:
      name: hapair-watchdog-driver
      enabled: "true"
      active: "true"
    when: { fix_watchdog: set }
