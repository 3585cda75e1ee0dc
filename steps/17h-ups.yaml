id: ups
title: Let the nodes watch their UPS
section: Monitoring tool
why: |
  A power failure affects both nodes at once, and a node that loses power together with its BMC can't be fenced. So each
  node monitors the UPS with NUT, migrates or shuts down the guests while the battery lasts, and starts them when mains
  power returns. NUT's own monitor is disabled, since it would shut a node down by different rules. If the UPS is on
  another machine's NUT server, the nodes log in there, so that the server waits for them before it halts.
warnings:
  - Set both servers to switch on when the power returns. The switch between them needs the UPS too.
trouble:
  - "The UPS does not answer: `journalctl -u 'nut-driver@*'` on the node that the UPS is connected to says why, and `nut-scanner -U` names its driver."
verify: "`hapair status` shows charge and runtime for each node"
needs: [vms]
when: { ups: [set, removed] }
takes: half a minute
actions:
  - packages: { names: "{{ ups.packages }}" }
    when: &set { ups: set }
  - own-program: { path: /usr/local/bin/hapair }
    when: *set
  - service: { name: nut-monitor, masked: "true", active: "false" }
    when: *set
  - file: { path: /etc/nut/nut.conf, content: "# Written by hapair.\nMODE={{ ups.mode }}\n" }
    when: &driver { ups_driver: set }
  - file: { path: /etc/nut/upsd.conf, template: ups/upsd.conf.tera, mode: "0640", owner: "root:nut" }
    when: *driver
  - file: { path: /etc/nut/ups.conf, content: "# Written by hapair.\n{{ ups.sections }}", mode: "0640", owner: "root:nut", secret: "true" }
    when: *driver
  - file: { path: /etc/systemd/system/nut-server.service.d/hapair.conf, template: ups/nut-server.conf.tera }
    when: *driver
  # NUT's drivers run as the user `nut`, and Debian's udev rules give that user access only to USB devices.
  - command:
      title: let NUT open serial ports
      run: [gpasswd, --add, nut, dialout]
      unless: [sh, -c, "id -nG nut | grep -qw dialout"]
      undo: [gpasswd, --delete, nut, dialout]
    when: { ups_serial: set }
  - command:
      title: start NUT with these files
      run:
        - sh
        - -c
        - |
          # The rule that lets NUT open a USB device has come after the device.
          udevadm trigger --subsystem-match=usb --action=change
          systemctl daemon-reload && systemctl enable --quiet nut.target nut-server || exit 1
          # It fails on a node that has no driver.
          systemctl restart nut-driver-enumerator
          systemctl restart nut-server && cat /etc/nut/ups.conf /etc/nut/upsd.conf | cksum >/var/lib/hapair/nut-started
      unless: [sh, -c, "cat /etc/nut/ups.conf /etc/nut/upsd.conf | cksum | cmp -s - /var/lib/hapair/nut-started"]
      undo: [sh, -c, "systemctl disable --now nut.target && rm /var/lib/hapair/nut-started"]
      timeout: "300"
    when: *driver
  # Checked only after a change, so that a UPS that stops answering later does not block an install.
  - command:
      title: check that the UPS answers
      run:
        - sh
        - -c
        - |
          end=$(($(date +%s) + 45))
          for ups in $1; do
              until said=$(timeout 4 upsc "$ups" ups.status 2>&1) && [ "${said#*WAIT}" = "$said" ]; do
                  [ "$(date +%s)" -lt $end ] || { echo "the UPS $ups does not answer: ${said##*Error: }" >&2; exit 1; }
                  sleep 2
              done
          done
          echo "$1" | cat - /etc/nut/ups.conf 2>/dev/null | cksum >/var/lib/hapair/ups-answered
        - sh
        - "{{ ups.sources }}"
      unless: [sh, -c, 'echo "$1" | cat - /etc/nut/ups.conf | cksum | cmp -s - /var/lib/hapair/ups-answered', sh, "{{ ups.sources }}"]
      undo: [rm, /var/lib/hapair/ups-answered]
    when: *set
  - file: { path: /etc/hapair/ups-login.json, content: "{{ ups.login }}", mode: "0600", secret: "true" }
    when: *set
  - file: { path: &settings /etc/hapair/ups.json, content: "{{ ups.settings }}" }
    when: *set
  - file: { path: /etc/systemd/system/hapair-ups.service, template: ups/watch.service.tera }
    when: *set
  - service: { name: hapair-ups, enabled: "true", active: "true" }
    when: *set
  - command:
      title: stop watching the UPS
      run:
        - sh
        - -c
        - |
          systemctl disable --now hapair-ups
          [ ! -e /var/lib/hapair/nut-started ] || { systemctl disable --now nut.target; : >/etc/nut/ups.conf; }
          rm -f /var/lib/hapair/ups-* /var/lib/hapair/nut-started /etc/systemd/system/hapair-ups.service /etc/hapair/ups-login.json /etc/hapair/ups.json
      unless: [test, "!", -e, *settings]
    when: { ups: removed }
