id: health
title: Let the nodes watch their disks and guests
section: Monitoring tool
why: |
  The cluster regards a hung guest as running, and DRBD notices a failing disk only when it has failed. So each node
  reads the SMART state of its disks once an hour, and tests each of its guests that has a `check` every 20 seconds.
  `hapair status` and the alerts report the results. Once a minute, each node records its own and its guests' resource
  usage, for the graphs. Under KVM, the node also records when a guest reboots itself, for `hapair events`. With OCFS2,
  a timer counts the crashes of each guest, which the cluster forgets after two minutes. With one mirror per VM, a timer
  takes the scheduled snapshots. Twice a day, each node looks for security updates; `hapair status` points them out, but
  they are not installed.
trouble:
  - "A guest that works is reported as hung: its node has no route to the port in its `check`, or qemu-guest-agent is not installed in the guest."
verify: "`systemctl list-timers 'hapair-*'`, and `ls /run/hapair/smart`"
needs: [vms]
when: { init: systemd, hypervisor: [xen, kvm] }
takes: a few seconds
actions:
  - file: { path: /usr/local/sbin/hapair-smart, template: health/smart.tera, mode: "0755" }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-smart.service, template: health/smart.service.tera }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-smart.timer, template: health/smart.timer.tera }
    on_rejoin: messaging
  - service: { name: hapair-smart.timer, enabled: "true", active: "true" }
  - file: { path: /usr/local/sbin/hapair-updates, template: health/updates.tera, mode: "0755" }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-updates.service, template: health/updates.service.tera }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-updates.timer, template: health/updates.timer.tera }
    on_rejoin: messaging
  - service: { name: hapair-updates.timer, enabled: "true", active: "true" }
  - file: { path: /etc/systemd/system/hapair-sample.service, template: health/sample.service.tera }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-sample.timer, template: health/sample.timer.tera }
    on_rejoin: messaging
  - service: { name: hapair-sample.timer, enabled: "true", active: "true" }
  - file: { path: /etc/systemd/system/hapair-guest-reboots.service, template: health/guest-reboots.service.tera }
    when: { hypervisor: kvm }
    on_rejoin: messaging
  - service: { name: hapair-guest-reboots.service, enabled: "true", active: "true" }
    when: { hypervisor: kvm }
  # With one mirror per VM, the VMs' resource agent counts the crashes.
  - file: { path: /etc/systemd/system/hapair-crash-check.service, template: health/crash-check.service.tera }
    when: &shared { layout: ocfs2 }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-crash-check.timer, template: health/crash-check.timer.tera }
    when: *shared
    on_rejoin: messaging
  - service: { name: hapair-crash-check.timer, enabled: "true", active: "true" }
    when: *shared
  - file: { path: /etc/hapair/snapshots.json, content: "{{ supervision.snapshots }}" }
    when: &per-vm { layout: drbd-per-vm }
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-snapshots.service, template: health/snapshots.service.tera }
    when: *per-vm
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-snapshots.timer, template: health/snapshots.timer.tera }
    when: *per-vm
    on_rejoin: messaging
  # Enabled even without a schedule: snapshots from an earlier schedule must still be deleted when the pool fills.
  - service: { name: hapair-snapshots.timer, enabled: "true", active: "true" }
    when: *per-vm
  # The timer runs only on a node that has changed the pair while its peer was down.
  - file: { path: /etc/systemd/system/hapair-catch-up.service, template: health/catch-up.service.tera }
    when: *per-vm
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-catch-up.timer, template: health/catch-up.timer.tera }
    when: *per-vm
    on_rejoin: messaging
  - own-program: { path: /usr/local/bin/hapair }
    when: &set { checks: set }
  # Written first and removed last, because this file tells an install that there is something to remove.
  - file: { path: /etc/hapair/guest-checks.json, content: "{{ supervision.checks }}" }
    when: *set
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-guest-check.service, template: health/guest-check.service.tera }
    when: *set
    on_rejoin: messaging
  - file: { path: /etc/systemd/system/hapair-guest-check.timer, template: health/guest-check.timer.tera }
    when: *set
    on_rejoin: messaging
  - service: { name: hapair-guest-check.timer, enabled: "true", active: "true" }
    when: *set
  - command:
      title: stop the checks of guests
      run:
        - sh
        - -c
        - |
          systemctl disable --now hapair-guest-check.timer hapair-guest-check.service
          rm -f /run/hapair/check-* /run/hapair/hung-* /etc/systemd/system/hapair-guest-check.* /etc/hapair/guest-checks.json
      unless: [test, "!", -e, /etc/hapair/guest-checks.json]
    when: { checks: removed }
