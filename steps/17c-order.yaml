id: order
title: Give the VMs their order, and time to leave a node
section: Xen as cluster resource
why: |
  With `after` and `priority`, the cluster starts the VMs in that order and shuts them down in reverse. A node that shuts
  down first moves its VMs away, one at a time. Pacemaker would give up on that after 20 minutes and systemd after 30,
  and the remaining guests would be killed: so these limits follow from the number of VMs and their memory.
tutorial: |
  The page has one VM.
trouble:
  - "A VM starts before the one that it needs can be used: without a `check`, that one counts as started when it has been switched on."
verify: "`cibadmin -Q -o constraints` lists the constraints hapair-order-*; `systemctl show -p TimeoutStopUSec pacemaker`"
needs: [vms]
when: { messaging: corosync }
takes: a few seconds
actions:
  - vm-order: { orders: "{{ supervision.orders }}" }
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
