id: o2cb
title: Bring up o2cb, the cluster layer of OCFS2
section: OCFS2
why: |
  OCFS2 lets both nodes mount the same file system at the same time. Its own cluster layer, o2cb, must know both nodes
  by their numbers, names and addresses, and be online on both, before anything can be mounted. A node that can't write
  its heartbeat to the disk for a minute resets itself, so that it can't write to the disk after the other node has
  declared it dead.
tutorial: |
  The page lost the stanza headers and the indentation of cluster.conf: each attribute must be indented by a tab or
  space, or the file is refused ("Unknown code ____ 251"). `name` must be what `uname -n` prints, and `ip_address` a
  numeric address, not a name. `dpkg-reconfigure o2cb` fails, since there is no such package; and the default setting is
  O2CB_ENABLED=false, with which `/etc/init.d/o2cb restart` does nothing and reports success. hapair writes the whole of
  /etc/default/o2cb. The exit code of `/etc/init.d/o2cb status` is 0 even when o2cb is offline, so hapair uses
  `o2cb cluster-status`. ocfs2console is a graphical program and not needed.
trouble:
  - "`Unknown code ____ 251`: an attribute in cluster.conf without a tab or space in front. `234`: ip_address is empty or a name."
  - "`/etc/init.d/o2cb restart` prints nothing and o2cb stays offline: O2CB_ENABLED is not exactly `true`."
verify: "`o2cb cluster-status` says `Cluster 'ocfs2' is online` on both nodes (Ubuntu 7.10: `/etc/init.d/o2cb status` shows `Online`; its exit code does not show the state)"
needs: [hosts, xen-boot]
when: { layout: ocfs2 }
takes: a few seconds
actions:
  - packages:
      names: "{{ platform.packages.ocfs2 }}"
  - file:
      path: "{{ platform.paths.ocfs2_cluster }}"
      template: ocfs2/cluster.conf.tera
  - file:
      path: "{{ platform.paths.o2cb_default }}"
      template: ocfs2/o2cb.tera
  # With `start: cluster`, Pacemaker manages o2cb from the step `boot` on, so here o2cb only has to be online.
  - service:
      name: "{{ platform.services.o2cb }}"
      enabled: "true"
    when: { start: script, init: systemd }
  - command:
      title: bring o2cb online
      run: [systemctl, restart, "{{ platform.services.o2cb }}"]
      unless: [o2cb, cluster-status, ocfs2]
      undo: [systemctl, stop, "{{ platform.services.o2cb }}"]
      wait: "30"
    when: { init: systemd }
  - command:
      title: bring o2cb online
      run: [/etc/init.d/o2cb, restart]
      unless: [sh, -c, '/etc/init.d/o2cb status | grep -q "Checking O2CB cluster .*: Online"']
      wait: "30"
    when: { init: sysv }
