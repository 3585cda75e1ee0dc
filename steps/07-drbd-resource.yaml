id: drbd-resource
title: Configure the DRBD resource and connect both sides
section: drbd.conf
why: |
  The DRBD resource defines which device of each node is mirrored, and over which addresses. Its configuration file must
  be the same on both nodes. DRBD's own metadata is created at the end of the device, once: if the metadata were
  recreated, DRBD would no longer know which node has the good data. Without `allow-two-primaries` the second node could
  never be Primary, and live migration would be impossible.
tutorial: |
  The page's drbd.conf lacks the closing braces and the address lines, and the page never mentions `drbdadm create-md`,
  without which nothing comes up. `allow-two-primaries` is missing from that file too. `usage-count yes` reports the
  installation to DRBD's developers; hapair sets `no`. The page's handler `outdate-peer` has a wrong path and is never
  called, since `fencing` is not set; it could not work with two Primaries anyway. `local-io-error` has no effect beside
  `on-io-error detach`. An empty `startup` makes the boot wait for the peer forever. `syncer { rate 10M; }` became
  `resync-rate` with `c-plan-ahead 0`; without a `sync_rate` in the answers DRBD adjusts the rate itself, up to the
  link's speed. A shared secret keeps strangers from connecting. The dialect follows the module: drbdadm hands the file
  to the parser of the module's version, and 8.4 and 9 disagree on where `fencing` belongs. That setting is in a file of
  its own, fencing.res, and is loaded only when the cluster can respond to DRBD's fencing requests (step `boot`): before
  that, a failed link would suspend all writes forever. With `layout: drbd-per-vm` the device becomes an LVM thin pool,
  from which each VM gets a disk and a DRBD resource of its own.
warnings:
  - The contents of the device are lost, if the answers consent to that by naming it (`erase`). Its first and last MiB are kept in /var/lib/hapair. Such a consent is valid once, and never covers data of this cluster.
trouble:
  - "`cs:WFConnection` for a long time: a firewall blocks TCP port 7788, or the peer is not up."
  - "`'address' keyword missing`, `Parse error`: a brace or a line of drbd.conf is missing; test the file with `drbdadm -d up r0` under each node's name."
  - "`cs:StandAlone` on both: split brain. hapair does not resolve it: decide which node's data to discard (`drbdadm -- --discard-my-data connect r0` in 8.0, `drbdadm connect --discard-my-data r0` today)."
verify: "`cat /proc/drbd` shows `cs:Connected` on both nodes; `sha256sum` of the configuration is the same on both"
needs: [partition, drbd-module]
takes: a few seconds
actions:
  # A fresh machine had no ipmitool during the preflight checks. A wrong BMC password must be noticed before anything is erased.
  - packages:
      names: "{{ platform.packages.fencing_ipmi }}"
    when: &bmc { fencing: [ipmi, levels], messaging: corosync }
  - fencing-login:
      target: "{{ peer.name }}"
      bmcs: "{{ fencing.bmcs[peer.number] }}"
    when: *bmc
  - no-standby:
      reason: the cluster keeps DRBD stopped there
    when: { layout: ocfs2, start: cluster, messaging: corosync }
  - file:
      path: "{{ platform.paths.drbd_global }}"
      template: drbd/global_common.conf.tera
    when: { init: systemd }
  - file:
      path: "{{ platform.paths.drbd_resource }}"
      template: "drbd/{{ drbd.dialect }}.res.tera"
      mode: "0600"
      secret: "true"
    when: { layout: ocfs2 }
  - drbd-metadata:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      devices: ["{{ nodes[0].device }}", "{{ nodes[1].device }}"]
      erase: ["{{ nodes[0].erase }}", "{{ nodes[1].erase }}"]
      cluster: "{{ cluster }}"
      resource: "{{ storage.resource }}"
      minor: "{{ drbd.minor }}"
      dialect: "{{ drbd.dialect }}"
    when: { layout: ocfs2 }
  # If a node loses its record, its peer still knows which metadata hapair created.
  - node-record:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ storage.resource }}"
      made: drbd
    when: { layout: ocfs2 }
  - drbd-connection:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ storage.resource }}"
      minor: "{{ drbd.minor }}"
      dialect: "{{ drbd.dialect }}"
      port: "{{ storage.port }}"
      files: ["{{ platform.paths.drbd_resource }}"]
    when: { layout: ocfs2 }

  # layout: drbd-per-vm. The device becomes a pool, from which each VM gets a disk on both nodes, and a resource of its own.
  - packages:
      names: "{{ platform.packages.lvm }}"
    when: { layout: drbd-per-vm }
  - file:
      path: /etc/udev/rules.d/60-hapair-thin.rules
      template: boot/thin.rules.tera
    when: { layout: drbd-per-vm }
  # Otherwise a guest's volume group shows up on the host, and LVM's commands hang on a suspended mirror. Other DRBD resources stay
  # visible. A filter of your own is left alone; `hapair check` says what to add to it.
  - command:
      title: hide the disks of the VMs from the host's LVM
      run: [sed, -i, '$a devices { global_filter = [ "r|^/dev/drbd/by-res/vm-|" ] }  # hapair: the disks of the VMs', /etc/lvm/lvmlocal.conf]
      unless: [lvmconfig, devices/global_filter]
    when: { layout: drbd-per-vm }
  - thin-pool:
      pool: "{{ pool.name }}"
      device: "{{ pool.device }}"
      erase: "{{ pool.erase }}"
      like: "{{ pool.like }}"
      cluster: "{{ cluster }}"
      resource: "{{ pool.record }}"
      minor: "{{ drbd.minor }}"
    for: pools
  - file:
      path: "/etc/drbd.d/{{ vm.mirror }}.res"
      template: drbd/vm.res.tera
      mode: "0600"
      secret: "true"
    when: { layout: drbd-per-vm }
    for: vms
  - thin-volumes:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      volumes: "{% for vm in vms %}{% for volume in vm.volumes %}{{ volume.backing }} {{ volume.backing_mib }} {% endfor %}{% endfor %}"
      filled: '{% for vm in vms %}{% for volume in vm.volumes %}{% if volume.image != "demo" and volume.image != "blank" %}{{ volume.backing }} {% endif %}{% endfor %}{% endfor %}'
      pools: '{% for vm in vms %}{% for volume in vm.volumes %}{% if volume.pools[0] != "main" or volume.pools[1] != "main" %}{{ volume.backing }} {{ volume.pools | join(sep=" ") }} {% endif %}{% endfor %}{% endfor %}'
    when: { layout: drbd-per-vm }
  - drbd-connection:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ vm.mirror }}"
      minor: "{{ vm.number }}"
      dialect: "{{ drbd.dialect }}"
      port: "{{ vm.port }}"
      files: ["/etc/drbd.d/{{ vm.mirror }}.res"]
    when: { layout: drbd-per-vm }
    for: vms
