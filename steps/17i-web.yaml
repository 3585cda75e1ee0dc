id: web
title: Serve the web page on both nodes
section: Monitoring tool
why: |
  With `web` in the answers, each node serves the web page and the API over HTTPS. Both run outside the cluster, because
  they are needed most when the cluster has a problem. A separate nginx instance handles TLS; any other nginx is left
  alone. Nobody can log in until `hapair user add` has been run. If you delete `web` from the answers, this step stops
  the web services; the users and the uploads stay.
trouble:
  - "The browser does not trust the certificate: compare its fingerprint with the output of `openssl x509 -noout -fingerprint -sha256 -in /etc/hapair/web/certificate.pem`, or name your own certificate in the answers."
verify: "`systemctl is-active hapair-broker hapair-web hapair-nginx` on both nodes"
needs: [vms]
when: { web: [set, removed] }
takes: a minute
actions:
  # A node downloads the ISO or image whose URL is entered in the page.
  - packages: { names: nginx openssl node-xterm novnc curl ca-certificates, hold: nginx }
    when: &set { web: set }
  - own-program: { path: /usr/local/bin/hapair }
    when: *set
  # Any other program that ran as the same user could read the passwords of those who log in.
  - command:
      title: add the system user hapair-web
      run: [useradd, --system, --user-group, --no-create-home, --home-dir, /nonexistent, --shell, /usr/sbin/nologin, hapair-web]
      unless: [getent, passwd, hapair-web]
      undo: [userdel, hapair-web]
    when: *set
  # Written first and removed last, because this file tells an install that there is something to remove.
  - file: { path: &unit /etc/systemd/system/hapair-web.service, template: web/web.service.tera }
    when: *set
  - file: { path: &setup /etc/hapair/web/setup, template: web/setup.tera, mode: "0755" }
    when: *set
  - command:
      title: "{% if web.certificate %}take the certificate {{ web.certificate }}{% else %}make a certificate{% endif %}"
      run: [*setup, certify, "{{ web.certificate }}", "{{ web.key }}"]
      unless: [sh, -c, '[ -x "$1" ] && "$@"', sh, *setup, is_certified, "{{ web.certificate }}", "{{ web.key }}"]
      undo: [sh, -c, rm /etc/hapair/web/*.pem]
    when: *set
  - command:
      title: "check that port {{ web.port }} is free"
      run: [*setup, has_port, "{{ web.port }}"]
      unless: [sh, -c, '[ -x "$1" ] && "$@"', sh, *setup, has_port, "{{ web.port }}"]
    when: *set
  - file: { path: /etc/hapair/web/nginx.conf, template: web/nginx.conf.tera }
    when: *set
  - file: { path: /etc/systemd/system/hapair-broker.service, template: web/broker.service.tera }
    when: *set
  - file: { path: /etc/systemd/system/hapair-nginx.service, template: web/nginx.service.tera }
    when: *set
  - command:
      title: start the page with these files and this hapair
      run: [*setup, start]
      unless: [sh, -c, '[ -x "$1" ] && "$@"', sh, *setup, is_started]
      undo: [systemctl, disable, --now, hapair-nginx, hapair-web, hapair-broker]
    when: *set
  - command:
      title: stop the page
      run:
        - sh
        - -c
        - |
          for part in nginx web broker; do systemctl disable --now hapair-$part; done
          cd /etc/systemd/system && rm -rf /etc/hapair/web hapair-nginx.service hapair-broker.service hapair-web.service
      unless: [test, "!", -e, *unit]
    when: { web: removed }
