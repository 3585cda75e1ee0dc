id: alerts
title: Let the nodes report when the pair is not healthy
section: Monitoring tool
why: |
  A pair that has lost a node, a disk or a link keeps working, so nobody notices until the second failure. With `alerts`
  in the answers, each node gets a timer that checks the pair as `hapair status --health` does. Each change is reported
  once. If you delete `alerts` from the answers, this step removes what it installed.
trouble:
  - "No alert arrives: `hapair alerts test` shows the error of each node, and `journalctl -u hapair-alerts` shows the timer's errors."
verify: "`hapair alerts test`, and `systemctl list-timers 'hapair-*'` on both nodes"
needs: [vms]
when: { alerts: [set, removed] }
takes: half a minute
actions:
  - packages:
      names: curl ca-certificates
    when: &set { alerts: set }
  - own-program: { path: /usr/local/bin/hapair }
    when: *set
  - command:
      title: check that hapair runs on the node
      run: [sh, -c, "echo 'the alerts need this release of hapair on the node; install its package there' >&2; exit 1"]
      unless: [sh, -c, "PATH=/usr/local/bin:/usr/bin hapair build"]
    when: *set
  - file:
      path: /usr/local/sbin/hapair-alerts
      template: alerts/run.tera
      mode: "0755"
    when: *set
  - command:
      title: remove the copies of hapair and of the answers that an earlier release kept for the alerts
      run: [rm, -f, /etc/hapair/alerts.yaml, /usr/local/lib/hapair/hapair]
      unless: [test, "!", -e, /etc/hapair/alerts.yaml]
    when: *set
  - file: { path: /etc/systemd/system/hapair-alerts.service, template: alerts/alerts.service.tera }
    when: *set
  - file: { path: /etc/systemd/system/hapair-alerts.timer, template: alerts/alerts.timer.tera }
    when: *set
  - service: { name: hapair-alerts.timer, enabled: "true", active: "true" }
    when: *set
  - command:
      title: stop the alerts
      run:
        - sh
        - -c
        - |
          systemctl disable --now hapair-alerts.timer
          rm -f /usr/local/sbin/hapair-alerts /run/hapair/alerts-record \
            /usr/local/lib/hapair/hapair /var/lib/hapair/alerts /etc/hapair/alerts.yaml /etc/systemd/system/hapair-alerts.*
      unless: [test, "!", -e, /etc/systemd/system/hapair-alerts.timer]
    when: { alerts: removed }
