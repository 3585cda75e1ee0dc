id: stonith
title: Let each node switch the other off
section: Setting up STONITH device
why: |
  When a node stops responding, its peer can't know whether the node is dead or only disconnected. Before a failover,
  the peer must be sure, so it fences the silent node by switching it off (STONITH, "shoot the other node in the head").
  Without fencing, both nodes might run the same VM and write to the same disk. A fencing delay protects the node that
  runs more VMs, so that the nodes don't fence each other at the same time.
tutorial: |
  The page uses SSH for fencing. A dead or unplugged node does not answer SSH, as its readers found out (comments 8 and
  9), so there is no failover. And if the peer can't even be pinged, external/ssh reports success for a machine that may
  well be alive. hapair allows SSH fencing only in a rehearsal, or if the answers accept it by name. external/ssh also
  needs `at` on the node that is fenced, and the page does not install `at`. The page's XML uses one id for four
  objects. With `ipmi` hapair uses external/ipmi from cluster-glue and not fence_ipmilan: on Debian 12 the package
  fence-agents pulls in 35 other packages. Each node has a fencing device of its own, which never runs on the node that
  it switches off. The BMC's password is passed to ipmitool in the environment, so `ps` does not show it. The CIB holds
  the password in plain text: on a new pair only root and the cluster's own user can read it there (`enable-acl`); on a
  pair that already had its devices, so can every member of the group haclient. Give that BMC user no other rights
  (`privilege: OPERATOR`). Whether the devices really switch off the right machines is proved at the end of the step
  `boot`, when a fenced node can rejoin automatically, and before any VM is defined.
warnings:
  - From here on a node that is silent for about 20 seconds may be switched off by its peer.
trouble:
  - "`missing id or id-collision detected` (46): the file has two objects with the same id."
  - "There is no failover after a node died: the fencing device can't reach the dead node, as is always the case with external/ssh. `stonith_admin --confirm NODE` tells the cluster that you have switched the node off yourself."
  - "`RAKP 2 HMAC is invalid`: this is how ipmitool reports a wrong password. `Get Auth Capabilities error`: the BMC does not answer."
  - "After a change of the fencing method, the devices of the former method stay in the CIB, and the cluster keeps using them: the step lists each device, with the command that removes it."
  - "A device that keeps its name but changes otherwise (`ipmi` became `agent`, or a parameter was removed) is replaced as a whole: parameters that somebody added to it are lost."
  - "external/ssh does nothing: `at` is not installed or atd does not run on the node to be fenced."
  - "Somebody other than root must read the CIB (monitoring that calls crm_mon): give them a role, with `acls` in the CIB. `crm_attribute -t crm_config -n enable-acl -v false` lets the whole group haclient read it, passwords included."
verify: "`stonith_admin --list node2` on node1 names a device; `crm_mon -1` shows it as Started (Ubuntu 7.10: `stonith -t external/ssh hostlist='node1 node2' -l`; crm_mon)"
needs: [cib-bootstrap, ssh-keys, watchdog]
takes: half a minute
actions:
  - fencing-identity:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      queries: "{{ fencing.identity_queries }}"
      only_check: "true"
    when: { fencing: [ipmi, agent, levels], messaging: corosync }
  - packages:
      names: "{{ platform.packages.fencing_ssh }}"
    when: { fencing: ssh }
  - service:
      name: "{{ platform.services.at }}"
      enabled: "true"
      active: "true"
    when: { fencing: ssh }
  - cib:
      title: fencing by SSH
      section: resources
      template: cib/fencing-ssh.xml.tera
    when: { fencing: ssh, messaging: corosync }

  # This must be done before the CIB holds a password. A pair that already has a fencing device keeps its access rights, since somebody
  # may need them to read the CIB. The cluster properties that concern fencing are not touched.
  - command:
      title: let only root and the cluster itself read the CIB, which holds passwords
      run: [crm_attribute, --type, crm_config, --name, enable-acl, --update, "true"]
      unless:
        - sh
        - -c
        - |
          cib=$(cibadmin -Q -o configuration 2>/dev/null) || { echo "the cluster does not run yet" >&2; exit 112; }
          case $cib in *'name="enable-acl"'* | *'class="stonith"'*) exit 0 ;; esac
          exit 1
      scope: pair
    when: { fencing: [ipmi, agent, levels], messaging: corosync }

  - packages:
      names: "{{ platform.packages.fencing_ipmi }}"
    when: { fencing: ipmi }
  # Each node fences its peer through the peer's BMC.
  - fencing-login:
      target: "{{ peer.name }}"
      bmcs: "{{ fencing.bmcs[peer.number] }}"
    when: { fencing: ipmi, messaging: corosync }
  - cib:
      title: fencing by IPMI
      section: configuration
      template: cib/fencing-ipmi.xml.tera
      secret: "true"
    when: { fencing: ipmi, messaging: corosync }

  # Pacemaker looks for fence agents only in /usr/sbin.
  - file: { path: "/usr/sbin/{{ fencing.pinned_agent.name }}", content: "{{ fencing.pinned_agent.script }}", mode: "0755" }
    when: { pinned_bmc: "true" }
    on_rejoin: messaging
  - packages:
      names: "{{ platform.packages.fencing_agent }} {{ fencing_programs }}"
    when: { fencing: agent }
  # Checks only the names, since values may be secret. Each word is AGENT:PARAMETER.
  - command:
      title: check that the fence agents know all of their parameters
      run: &agent-knows
        - sh
        - -c
        - &agents-script |
          command -v stonith_admin >/dev/null || exit 127
          for word in $1; do
              agent=${word%%:*} name=${word#*:}
              known=$(stonith_admin --metadata --agent "$agent" 2>/dev/null) || {
                  echo "there is no fence agent $agent here; stonith_admin --list-installed lists those that there are" >&2
                  exit 1
              }
              case $name in pcmk_*) continue ;; esac
              case $known in
              *"<parameter name=\"$name\""*) ;;
              *) echo "$agent has no parameter $name; stonith_admin --metadata --agent $agent lists those that it has" >&2; exit 1 ;;
              esac
          done
        - sh
        - "{% for n in fencing.nodes %}{% for parameter in n.parameters %}{{ fencing.agent }}:{{ parameter.name }} {% endfor %}{% endfor %}"
      unless: *agent-knows
    when: { fencing: agent, messaging: corosync }
  - cib:
      title: fencing by an agent
      section: configuration
      template: cib/fencing-agent.xml.tera
      secret: "true"
    when: { fencing: agent, messaging: corosync }

  # Pacemaker shuts down on a node where it is configured to rely on a watchdog that no daemon feeds.
  - command:
      title: check that SBD runs, and that the witness has a vote
      run: &watched
        - sh
        - -c
        - |
          pidof sbd >/dev/null || { echo "SBD does not run: see journalctl -b -u sbd" >&2; exit 1; }
          corosync-cmapctl -g quorum.device.net.host >/dev/null || { echo "run the step messaging first" >&2; exit 1; }
      unless: *watched
    when: { watchdog: set }
  - cib:
      title: fencing by the watchdogs
      section: configuration
      template: cib/fencing-watchdog.xml.tera
    when: { watchdog: set }

  - packages:
      names: "{{ fencing_packages }} {{ fencing_programs }}"
    when: { fencing: levels }
  - command:
      title: check that the fence agents of the levels know all of their parameters
      run: &agents-know
        - sh
        - -c
        - *agents-script
        - sh
        - "{% for m in fencing.methods %}{% if m.method == 'agent' %}{% for n in m.nodes %}{% for parameter in n.parameters %}{{ m.agent }}:{{ parameter.name }} {% endfor %}{% endfor %}{% endif %}{% endfor %}"
      unless: *agents-know
    when: { fencing: levels, messaging: corosync }
  - fencing-login:
      target: "{{ peer.name }}"
      bmcs: "{{ fencing.bmcs[peer.number] }}"
    when: { fencing: levels, messaging: corosync }
  - cib:
      title: fencing in levels
      section: configuration
      template: cib/fencing-levels.xml.tera
      secret: "true"
    when: { fencing: levels, messaging: corosync }

  # Written before the package is installed, because the package makes SBD start with Corosync. Without this file SBD would run in diskless
  # mode.
  - file:
      path: "{{ platform.paths.sbd_default }}"
      template: corosync/sbd.tera
    when: { fencing: sbd, messaging: corosync }
    on_rejoin: messaging
  - packages:
      names: "{{ platform.packages.fencing_sbd }}"
    when: { fencing: sbd }
  # hapair does not write to that disk, because it may hold data. The timeouts are those in the disk's header (sbd(8)). A fenced node must
  # have read the message (twice the watchdog timeout) before its peer continues. stonith-timeout (120 s) must be at least twice that wait,
  # and is below OCFS2's own 150 s.
  - command:
      title: check that SBD can use the watchdog and the shared disks
      run: &sbd-ready
        - sh
        - -c
        - |
          command -v sbd >/dev/null || exit 127
          {{ fencing.softdog }}
          [ -c "$2" ] || { echo "there is no watchdog $2: load the driver of the mainboard's" >&2; exit 1; }
          if [ "$3" != true ] && softdog "$2"; then
              echo "the watchdog $2 is softdog, a timer of the kernel itself: it does not reset a node whose kernel hangs" >&2
              exit 1
          fi
          for disk in $1; do
              if [ "$(readlink -f "$disk")" = "$(readlink -f "$4")" ]; then
                  echo "$disk is the disk of DRBD: SBD needs a small one of its own, that both nodes share" >&2
                  exit 1
              fi
              header=$(sbd -d "$disk" dump 2>/dev/null) || {
                  echo "$disk is not prepared: when it holds nothing, sbd -d $disk create" >&2
                  exit 1
              }
              watchdog=$(printf '%s\n' "$header" | sed -n 's/^Timeout (watchdog) *: *//p')
              wait=$(printf '%s\n' "$header" | sed -n 's/^Timeout (msgwait) *: *//p')
              [ "${watchdog:-0}" -ge 1 ] && [ "${wait:-0}" -ge $((watchdog * 2)) ] && [ "$wait" -le 60 ] && continue
              echo "the header of $disk says watchdog ${watchdog:-?} s and msgwait ${wait:-?} s: msgwait must be twice the watchdog's time or more, and 60 s or less; when it holds nothing else, sbd -d $disk -1 5 -4 10 create" >&2
              exit 1
          done
        - sh
        - &sbd-disks "{% for device in fencing.devices %}{{ device }} {% endfor %}"
        - "{{ fencing.watchdog }}"
        - "{{ fencing.accept_softdog }}"
        - "{{ node.device }}"
      unless: *sbd-ready
    when: { fencing: sbd, messaging: corosync }
    on_rejoin: messaging
  - service:
      name: "{{ platform.services.sbd }}"
      enabled: "true"
    when: { fencing: sbd, messaging: corosync }
    on_rejoin: messaging
  # SBD starts with Corosync and never by itself, and both nodes restart Corosync at once: there must be no resource yet that this
  # would stop. SBD's process title shows which disk it watches.
  - command:
      title: start SBD together with the cluster
      run:
        - sh
        - -c
        - |
          if cibadmin -Q --xpath "//primitive[@class!='stonith']" >/dev/null 2>&1; then
              echo "SBD starts with Corosync, and this pair runs resources already. On one node, and when it is back with all its resources on the other: systemctl stop pacemaker && systemctl restart corosync && systemctl start pacemaker" >&2
              exit 1
          fi
          systemctl stop pacemaker && systemctl restart corosync && systemctl start pacemaker && exit 0
          journalctl -q -o cat -n 10 -u sbd >&2
          exit 1
      unless:
        - sh
        - -c
        - 'for disk in $1; do grep -qsaF -e "sbd: watcher: $disk - slot" /proc/[0-9]*/cmdline || exit 1; done'
        - sh
        - *sbd-disks
      wait: "60"
    when: { fencing: sbd, messaging: corosync }
  - wait:
      for: membership
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
    when: { fencing: sbd, messaging: corosync }
  # If the device name refers to a different disk on each node, the peer never reads a fencing message.
  - command:
      title: check that both nodes have a slot on the same disks
      run: &sbd-slots
        - sh
        - -c
        - |
          for disk in $1; do
              for node in $2; do
                  sbd -d "$disk" list | grep -q "[[:space:]]$node[[:space:]]" && continue
                  echo "$node has no slot on what is $disk here: is it one disk that both nodes share?" >&2
                  exit 1
              done
          done
        - sh
        - *sbd-disks
        - "{{ nodes[0].name }} {{ nodes[1].name }}"
      unless: *sbd-slots
      wait: "60"
    when: { fencing: sbd, messaging: corosync }
  - cib:
      title: fencing by SBD
      section: configuration
      template: cib/fencing-sbd.xml.tera
    when: { fencing: sbd, messaging: corosync }

  - fencing-delay:
      device: "{{ fencing.delayed }}"
      fast: "{{ timing.fast }}"
      witness: "{{ witness != '' }}"
    when: { messaging: corosync }
  - fencing-device:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      objects: "{{ fencing.objects }}"
      replace: "{{ fencing.replace }}"
    when: { messaging: corosync }
  # SBD keeps running until the node's next boot, which happens during the proof of the new fencing method.
  - command:
      title: stop counting on the watchdogs
      run: [cibadmin, -D, --xpath, "//cluster_property_set[@id='hapair-watchdog']"]
      unless: [sh, -c, "! cibadmin -Q -o crm_config | grep -q hapair-watchdog"]
      scope: pair
    when: &removed { watchdog: removed }
  - command:
      title: disable SBD
      run: [sh, -c, '{ [ "$1" = sbd ] || systemctl disable sbd; } && rm /var/lib/hapair/watchdog-test', sh, "{{ fencing.method }}"]
      unless: [test, "!", -e, /var/lib/hapair/watchdog-test]
    when: *removed

  - file:
      path: /root/cluster/stonith.xml
      template: cib/0.6/stonith-ssh.xml.tera
    when: { fencing: ssh, messaging: heartbeat }
  - command:
      title: load the fencing device
      run: [sh, /root/cluster/load.sh, load, resources, /root/cluster/stonith.xml]
      unless: [sh, /root/cluster/load.sh, check, resources, /root/cluster/stonith.xml]
      scope: pair
    when: { fencing: ssh, messaging: heartbeat }
  - file:
      path: "/root/cluster/stonith-{{ nodes[0].name }}.xml"
      template: cib/0.6/stonith-ipmi-0.xml.tera
      mode: "0600"
      secret: "true"
    when: { fencing: ipmi, messaging: heartbeat }
  - command:
      title: "load the fencing device of {{ nodes[0].name }}"
      run: [sh, /root/cluster/load.sh, load, resources, "/root/cluster/stonith-{{ nodes[0].name }}.xml"]
      unless: [sh, /root/cluster/load.sh, check, resources, "/root/cluster/stonith-{{ nodes[0].name }}.xml"]
      scope: pair
    when: { fencing: ipmi, messaging: heartbeat }
  - file:
      path: "/root/cluster/stonith-{{ nodes[0].name }}-location.xml"
      template: cib/0.6/stonith-ipmi-0-location.xml.tera
    when: { fencing: ipmi, messaging: heartbeat }
  - command:
      title: "keep the device of {{ nodes[0].name }} off that node"
      run: [sh, /root/cluster/load.sh, load, constraints, "/root/cluster/stonith-{{ nodes[0].name }}-location.xml"]
      unless: [sh, /root/cluster/load.sh, check, constraints, "/root/cluster/stonith-{{ nodes[0].name }}-location.xml"]
      scope: pair
    when: { fencing: ipmi, messaging: heartbeat }
  - file:
      path: "/root/cluster/stonith-{{ nodes[1].name }}.xml"
      template: cib/0.6/stonith-ipmi-1.xml.tera
      mode: "0600"
      secret: "true"
    when: { fencing: ipmi, messaging: heartbeat }
  - command:
      title: "load the fencing device of {{ nodes[1].name }}"
      run: [sh, /root/cluster/load.sh, load, resources, "/root/cluster/stonith-{{ nodes[1].name }}.xml"]
      unless: [sh, /root/cluster/load.sh, check, resources, "/root/cluster/stonith-{{ nodes[1].name }}.xml"]
      scope: pair
    when: { fencing: ipmi, messaging: heartbeat }
  - file:
      path: "/root/cluster/stonith-{{ nodes[1].name }}-location.xml"
      template: cib/0.6/stonith-ipmi-1-location.xml.tera
    when: { fencing: ipmi, messaging: heartbeat }
  - command:
      title: "keep the device of {{ nodes[1].name }} off that node"
      run: [sh, /root/cluster/load.sh, load, constraints, "/root/cluster/stonith-{{ nodes[1].name }}-location.xml"]
      unless: [sh, /root/cluster/load.sh, check, constraints, "/root/cluster/stonith-{{ nodes[1].name }}-location.xml"]
      scope: pair
    when: { fencing: ipmi, messaging: heartbeat }
  - command:
      title: wait until the fencing device runs
      run: [cl_status, hbstatus]
      unless: [sh, /root/cluster/ready.sh, fencing]
      wait: "120"
    when: { messaging: heartbeat }
  - fencing-identity:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      queries: "{{ fencing.identity_queries }}"
    when: { fencing: [ipmi, agent, levels], messaging: corosync }
