id: drbd-sync
title: Synchronise both sides of the mirror
section: The initial sync
why: |
  After `create-md` both sides are Inconsistent: neither is known to be good. One of them has to be declared the good
  one, once, and copied to the other. A node may become Primary only on good data. With `initial_sync: skip` both are
  declared equal instead. That is safe if both devices are new, since a file system is created on them afterwards.
tutorial: |
  The page shows UpToDate/UpToDate without ever saying how to get there. The command is
  `drbdadm -- --overwrite-data-of-peer primary r0` in 8.0, `drbdadm primary --force r0` today, on one node only. On the
  wrong node it destroys the good copy; so hapair runs it only if both sides report, right before, that no data was ever
  written to them. At the tutorial's 10 MB/s a terabyte takes 26 hours; hapair lets the copy use the whole link, since
  nothing else runs yet, and restores the configured rates at its end. An interrupted synchronisation continues where it
  stopped.
warnings:
  - Copying a large device takes hours. You may stop hapair meanwhile; the copy goes on, and the same command continues the install.
trouble:
  - "The initial synchronisation would take days: without a configured rate DRBD 8.0 copies 250 KiB/s. Run `drbdsetup /dev/drbd0 syncer -r 110M` for the synchronisation, and `drbdadm adjust r0` afterwards. In 8.4 a rate only has an effect together with `c-plan-ahead 0`."
  - "Neither side is known to be good, though both were used before: only you can say which side has the good data."
verify: "`cat /proc/drbd` shows `ds:UpToDate/UpToDate` on both nodes"
needs: [drbd-resource]
takes: "the size of the device at the speed of the link: 2.6 hours for a terabyte over gigabit; seconds with `initial_sync: skip`"
actions:
  - drbd-sync:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ storage.resource }}"
      minor: "{{ drbd.minor }}"
      dialect: "{{ drbd.dialect }}"
      mode: "{{ storage.initial_sync }}"
      link_bytes_per_second: "{{ drbd.link_bytes_per_second }}"
    when: { layout: ocfs2 }
  # The rates of the initial synchronisation are set only in the kernel. This restores the rates of the configuration file.
  - drbd-connection:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ storage.resource }}"
      minor: "{{ drbd.minor }}"
      dialect: "{{ drbd.dialect }}"
      port: "{{ storage.port }}"
      files: ["{{ platform.paths.drbd_resource }}"]
    when: { layout: ocfs2 }
  - drbd-unfence:
      resource: "{{ storage.resource }}"
      minor: "{{ drbd.minor }}"
    when: { layout: ocfs2, start: cluster, messaging: corosync }

  - drbd-sync:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ volume.resource }}"
      minor: "{{ volume.minor }}"
      dialect: "{{ drbd.dialect }}"
      mode: "{{ storage.initial_sync }}"
      demote: "true"
      link_bytes_per_second: "{{ drbd.link_bytes_per_second }}"
    when: { layout: drbd-per-vm }
    for: volumes
  - drbd-connection:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ vm.mirror }}"
      minor: "{{ vm.number }}"
      dialect: "{{ drbd.dialect }}"
      port: "{{ vm.port }}"
      files: ["/etc/drbd.d/{{ vm.mirror }}.res"]
    when: { layout: drbd-per-vm, initial_sync: full }
    for: vms
