id: shutdown-limits
title: Give the VMs time to leave a node
section: Xen as cluster resource
why: |
  A node that shuts down first migrates its VMs away, one at a time. Pacemaker would give up on that after 20 minutes
  and systemd after 30, and the remaining guests would be killed. So hapair calculates both timeouts from the number of
  VMs and their memory. An install raises the timeouts before it starts new VMs, whose boot keeps the nodes busy.
tutorial: |
  The page has one VM.
verify: "`systemctl show -p TimeoutStopUSec pacemaker`"
needs: [boot]
when: { messaging: corosync }
takes: a few seconds
actions:
  - cib:
      title: the time in which a node may shut down
      section: crm_config
      template: cib/shutdown.xml.tera
  - file:
      path: /etc/systemd/system/pacemaker.service.d/70-hapair-stop.conf
      content: "# Written by hapair: the time for all VMs to leave.\n[Service]\nTimeoutStopSec={{ supervision.evacuation + 600 }}\n"
    on_rejoin: messaging
  - file:
      path: /etc/systemd/system/reboot.target.d/70-hapair.conf
      content: &target "# Written by hapair: the time for all VMs to leave.\n[Unit]\nJobTimeoutSec={{ supervision.evacuation + 900 }}\n"
    on_rejoin: messaging
  - file:
      path: /etc/systemd/system/poweroff.target.d/70-hapair.conf
      content: *target
    on_rejoin: messaging
  - command:
      title: make systemd use these limits
      run: [systemctl, daemon-reload]
      unless: [sh, -c, '! systemctl show --value -p NeedDaemonReload pacemaker.service reboot.target poweroff.target | grep -q yes']
