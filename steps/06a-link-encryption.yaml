id: link-encryption
title: Encrypt the link between the nodes
section: Network configuration
why: |
  DRBD sends every write of every guest to the peer, and a live migration sends a guest's whole memory. On a network that
  other machines use, anybody could read and change that traffic. The kernel's IPsec therefore encrypts and authenticates
  all TCP between the nodes' addresses, and strongSwan negotiates the keys. Without a working tunnel, the kernel drops that
  traffic instead of sending it in clear text. SSH and Corosync encrypt their own traffic and stay outside the tunnel, so a
  fault of the tunnel gets no node fenced. Existing connections continue when the tunnel comes up, so the guests keep running.
tutorial: |
  The page sends everything in clear text.
trouble:
  - "`the tunnel carries no traffic`: a packet filter between the nodes drops ESP (IP protocol 50), or UDP port 500 or 4500."
  - "DRBD does not connect: `swanctl --list-sas` shows the tunnel, and `journalctl -u strongswan` says why there is none."
verify: "`hapair-link state` prints `encrypted` on both nodes, and `swanctl --list-sas` counts the bytes in the tunnel"
needs: [hosts]
when: { init: systemd, link_encryption: [set, removed] }
takes: half a minute
actions:
  - packages:
      names: charon-systemd strongswan-swanctl libstrongswan-standard-plugins
    when: &set { link_encryption: set }
  - file: { path: &script /usr/local/sbin/hapair-link, template: link/script.tera, mode: "0755" }
    when: *set
  - file: { path: &daemon /etc/strongswan.d/hapair.conf, template: link/strongswan.conf.tera }
    when: *set
  - file: { path: &order /etc/systemd/system/strongswan.service.d/60-hapair.conf, template: link/order.conf.tera }
    when: *set
  - file: { path: &unit /etc/systemd/system/hapair-link.service, template: link/block.service.tera }
    when: *set
  - file: { path: &tunnel /etc/swanctl/conf.d/hapair.conf, template: link/tunnel.conf.tera, mode: "0600", secret: "true" }
    when: *set
  - service: { name: strongswan, enabled: "true", active: "true" }
    when: *set
  # Each stage ends on both nodes before the next begins, and clear text is blocked only once the tunnel has carried traffic.
  - command:
      title: load the tunnel's settings and key
      run: [*script, load]
      unless: [*script, has-done, load]
    when: *set
  - command:
      title: "bring up the tunnel to {{ peer.name }}, and test it"
      run: [*script, connect]
      unless: [*script, has-done, connect]
    when: *set
  - command:
      title: block clear text, also after a reboot
      run: [*script, enforce]
      unless: [*script, is-enforced]
      undo: [*script, relax]
    when: *set

  - command:
      title: allow clear text again
      run: [*script, relax]
      unless: [test, "!", -e, /etc/swanctl/conf.d/hapair.enforce.conf]
    when: &removed { link_encryption: removed }
  - command:
      title: remove the tunnel
      run: [sh, -ec, '"$1" disconnect; shift; rm -f "$@"; systemctl daemon-reload', sh, *script, *daemon, *order, *unit, *tunnel, *script]
      unless: [test, "!", -e, *script]
    when: *removed
