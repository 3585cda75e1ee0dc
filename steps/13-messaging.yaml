id: messaging
title: Form the cluster
section: Heartbeat 2
why: |
  Each node must know at all times whether the other one is alive, and both must agree on which node coordinates the
  cluster. On Debian Corosync provides this (it replaced Heartbeat), and Pacemaker on top of it decides what runs where.
  Messages are encrypted and authenticated with a shared key: otherwise anybody on that network could take part. With a
  second link, one pulled cable does not look like a dead node.
tutorial: |
  The page's ha.cf has three lines and one link, and the page forgets /etc/ha.d/authkeys (mode 600), without which
  Heartbeat 2 does not start. `udpport` must come before the links. The version of Heartbeat that Debian still ships
  (3.0.6) can no longer run a cluster manager: `crm on` ends with "Failed to add pacemaker client child". The default
  configuration of Debian's Corosync package forms a cluster of one, called "debian", on 127.0.0.1. hapair keeps the
  packages from starting anything; if that default cluster has already run, hapair removes its state, provided that
  nothing was defined in it. hapair starts both nodes at the same time, and waits until each sees both online, with a
  controller (DC) and quorum: for the first half minute crm_mon says "UNCLEAN (offline)".
warnings:
  - A node that already belongs to another cluster is refused, not taken over.
trouble:
  - "Heartbeat: `Cannot open keyfile` or `Bad permissions on keyfile`: authkeys is missing, or its mode is not 600. `Current node [...] not in configuration`: ha.cf must name what `uname -n` says, in lower case."
  - "Only one node was started: it waits for `initdead` seconds and then tries to fence the absent node. Start both nodes together."
  - "`Current DC: NONE`, nodes `UNCLEAN (offline)`: normal for half a minute; after that, UDP port 694 (Heartbeat) or 5405 (Corosync) is blocked."
verify: "`crm_mon -1` on both nodes says `Online: [ node1 node2 ]` and names a current DC, `partition with quorum` (Ubuntu 7.10: `Node: node1 (...): online` for both, and a current DC; `cl_status nodestatus node2` says active)"
needs: [hosts, witness]
takes: about a minute
actions:
  - packages:
      names: "{{ platform.packages.cluster }}"

  - ring:
      cluster: "{{ cluster }}"
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
    when: { messaging: corosync }
  - file:
      path: "{{ platform.paths.corosync_conf }}"
      template: corosync/corosync.conf.tera
    when: { messaging: corosync }
  # A running cluster gets a new key without an outage; a new cluster finds it in its file.
  - cluster-key:
      path: "{{ platform.paths.corosync_authkey }}"
      content: "{{ secrets.corosync_authkey_base64 }}"
      encoding: base64
      mode: "0400"
      daemon: corosync
    when: { messaging: corosync }
  - file:
      path: "{{ platform.paths.corosync_authkey }}"
      content: "{{ secrets.corosync_authkey_base64 }}"
      encoding: base64
      mode: "0400"
      secret: "true"
    when: { messaging: corosync }
  # SBD's package makes SBD start with Corosync. Without disks, SBD would either run in diskless mode with any available watchdog, or fail
  # to start and so keep Corosync from starting. The step `stonith` configures SBD's disks first.
  - command:
      title: keep SBD disabled until its disks are configured
      run: [systemctl, disable, "{{ platform.services.sbd }}"]
      unless:
        - sh
        - -c
        - '! systemctl is-enabled -q "$1" 2>/dev/null || grep -q "^# Made by hapair" "$2" 2>/dev/null'
        - sh
        - "{{ platform.services.sbd }}"
        - "{{ platform.paths.sbd_default }}"
    when: { fencing: sbd, messaging: corosync }
  # Applies a link, a witness or a timing that is added while the cluster runs. The action `ring` asks for the same keys, so one answer
  # serves both actions.
  - command:
      title: make Corosync reload its configuration
      run: [corosync-cfgtool, -R]
      unless:
        - sh
        - -c
        - |
          pidof corosync >/dev/null || exit 0
          live=$(corosync-cmapctl totem.cluster_name nodelist. totem.token quorum.device.net.host quorum.device.heuristics.mode) || exit 0
          words() { live=" $* "; }
          set -f
          words $live
          token= host= heuristics=
          while read -r key value _; do
              case $key in token:) token=$value ;; host:) host=$value ;; heuristics) heuristics=yes ;; esac
          done <"$1"
          case $live in *" totem.token (u32) = $token "*) ;; *) [ -z "$token" ] || exit 1 ;; esac
          case $live in *" quorum.device.net.host (str) = $host "*) ;; *" quorum.device."*) exit 1 ;; *) [ -z "$host" ] || exit 1 ;; esac
          case $live in *" quorum.device.heuristics.mode "*) ;; *) [ -z "$heuristics" ] || exit 1 ;; esac
          shift
          for address; do
              case $live in *" = $address "*) ;; *) [ -z "$address" ] || exit 1 ;; esac
          done
        - sh
        - "{{ platform.paths.corosync_conf }}"
        - "{{ nodes[0].address }}"
        - "{{ nodes[1].address }}"
        - "{{ nodes[0].second_address }}"
        - "{{ nodes[1].second_address }}"
      wait: "30"
      scope: pair
    when: { messaging: corosync }
  - file: { path: /etc/hapair/quorum.json, content: "{{ quorum.settings }}" }
    when: &per-vm { layout: drbd-per-vm, messaging: corosync }
  - file: { path: /etc/systemd/system/hapair-quorum.service, template: boot/quorum.service.tera }
    when: *per-vm
  - service: { name: hapair-quorum, enabled: "true" }
    when: *per-vm
  # A replacement node is fenced once in the step `boot`, so no VM may fail back to it yet. The step `vms` removes the ban.
  - join-ban:
      node: "{{ new_node }}"
      vms: "{% for vm in vms %}{{ vm.name }} {% endfor %}"
    when: { rejoin: true }
  - service:
      name: "{{ platform.services.messaging }}"
      enabled: "true"
      active: "true"
    when: { messaging: corosync }
  - command:
      title: start hapair-quorum.service
      run: [sh, -c, systemctl daemon-reload && systemctl start hapair-quorum]
      unless: [sh, -c, "systemctl is-active --quiet hapair-quorum || ! hapair quorum --help >/dev/null 2>&1"]
      undo: [sh, -c, "systemctl stop hapair-quorum && rm -f /run/hapair/lease /var/lib/hapair/last-node"]
    when: *per-vm
  - service:
      name: "{{ platform.services.cluster }}"
      enabled: "true"
      active: "true"
    when: { messaging: corosync }
  - wait:
      for: membership
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      limit: "300"
    when: { messaging: corosync }
  # A replacement node joins even while the witness is down.
  - command:
      title: connect to the witness
      run:
        - sh
        - -c
        - |
          for _ in $(seq 60); do [ -e /run/hapair/no-vote ] || break; sleep 1; done
          systemctl daemon-reload && systemctl enable --quiet corosync-qdevice && systemctl restart corosync-qdevice || exit 1
          [ -z "$2" ] || exit 0
          for _ in $(seq 60); do
              ! corosync-qdevice-tool -s 2>/dev/null | grep -qE '^State:\s+Connected' || exit 0
              sleep 1
          done
          journalctl -q -o cat -n 5 -u corosync-qdevice >&2
          exit 1
        - sh
        - "{{ witness }}"
        - "{{ new_node }}"
      unless:
        - sh
        - -c
        - 'systemctl is-enabled --quiet corosync-qdevice && corosync-qdevice-tool -s | grep -qE "^QNetd host:\s+$1:"'
        - sh
        - "{{ witness }}"
      undo: [sh, -c, "systemctl disable --now corosync-qdevice && rm -rf /etc/corosync/qdevice/net/*"]
    when: { witness: set }

  # The configuration that the package installs does not define a cluster: it has only comments.
  - command:
      title: check that this node is in no other Heartbeat cluster
      run:
        - sh
        - -c
        - 'echo "$1 names other nodes: $(grep "^node" "$1"); this node is in a cluster already" >&2; exit 1'
        - sh
        - "{{ platform.paths.cluster_conf }}"
      unless:
        - sh
        - -c
        - |
          [ -r "$1" ] || exit 0
          while read -r word names; do
              [ "$word" = node ] || continue
              for name in $names; do
                  [ "$name" = "$2" ] || [ "$name" = "$3" ] || exit 1
              done
          done <"$1"
        - sh
        - "{{ platform.paths.cluster_conf }}"
        - "{{ node.name }}"
        - "{{ peer.name }}"
    when: { messaging: heartbeat }
  - file:
      path: "{{ platform.paths.cluster_conf }}"
      template: heartbeat/ha.cf.tera
    when: { messaging: heartbeat }
  - cluster-key:
      path: "{{ platform.paths.corosync_authkey }}"
      template: heartbeat/authkeys.tera
      mode: "0600"
      daemon: heartbeat
    when: { messaging: heartbeat }
  - file:
      path: "{{ platform.paths.corosync_authkey }}"
      template: heartbeat/authkeys.tera
      mode: "0600"
      secret: "true"
    when: { messaging: heartbeat }
  - file:
      path: /root/cluster/ready.sh
      template: heartbeat/ready.sh.tera
      mode: "0755"
    when: { messaging: heartbeat }
  # Both nodes start at the same time: a node that starts alone would wait for `initdead` and then fence its absent peer.
  - service:
      name: "{{ platform.services.messaging }}"
      enabled: "true"
      active: "true"
      links: "{{ platform.links.messaging }}"
    when: { messaging: heartbeat }
  - command:
      title: wait until both nodes are online and a controller (DC) is elected
      run: [cl_status, hbstatus]
      unless: [sh, /root/cluster/ready.sh, members]
      wait: "300"
    when: { messaging: heartbeat }
