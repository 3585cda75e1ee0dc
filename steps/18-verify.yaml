id: verify
title: Check the whole stack
section: Monitoring tool
why: |
  Each step has checked its own part. This step checks the current state of the whole pair, from both nodes: DRBD
  Primary and UpToDate on both, the file system mounted for writing, both nodes online with quorum, fencing enabled and
  its device running, each VM running exactly once, according to the hypervisor and not only to the cluster.
tutorial: |
  The page ends with `crm_mon` and a graphical tool that no longer exists. crm_mon shows what the cluster believes;
  hapair also asks DRBD and Xen.
trouble:
  - "`crm_mon` shows everything as Started, but DRBD is in WFConnection: the cluster sees only its own links. Check both the cluster and DRBD."
verify: "`crm_mon -1`, `cat /proc/drbd`, `mount | grep ocfs2` and `xl list` on both nodes; or `hapair status`"
needs: [vms]
takes: a few seconds
actions:
  - verify:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      minor: "{{ drbd.minor }}"
      mount: "{{ storage.shared_mount }}"
      mirrors: "{% if storage.layout != 'ocfs2' %}{% for vm in vms %}{% for volume in vm.volumes %}{{ vm.name }} {{ volume.minor }} {% endfor %}{% endfor %}{% endif %}"
      vms: "{% for vm in vms %}{{ vm.name }} {% endfor %}"
      hypervisor: "{{ hypervisor.kind }}"
    when: { messaging: corosync }
  - command:
      title: check the whole stack
      run: [crm_mon, "-1"]
      unless: [sh, /root/cluster/ready.sh, all]
      wait: "300"
    when: { messaging: heartbeat }
