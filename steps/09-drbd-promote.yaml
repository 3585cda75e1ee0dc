id: drbd-promote
title: Make both nodes Primary
section: The initial sync
why: |
  Only a Primary may write to /dev/drbd0. Both nodes are Primary at the same time, because during a live migration the
  virtual machine has its disk open on both for a moment, and because OCFS2 is mounted on both.
tutorial: |
  "change the resource to master with following command on both nodes": DRBD's term is Primary. Promoting the second
  node works only with `allow-two-primaries`, and hapair promotes neither node before both sides are UpToDate: a Primary
  whose data is still being copied is switched off by its own handler when the replication link fails.
trouble:
  - "`Multiple primaries not allowed by config`: allow-two-primaries is missing."
  - "`Refusing to be Primary without at least one UpToDate disk`: the initial synchronisation is not finished, or was never started."
verify: "`cat /proc/drbd` shows `Primary/Primary` on both nodes"
needs: [drbd-sync]
when: { layout: ocfs2 }
takes: a few seconds
actions:
  # A replacement node joins the cluster first. Outside the cluster it can't be fenced, so it must not write to a file system in use.
  - drbd-role:
      resource: "{{ storage.resource }}"
      minor: "{{ drbd.minor }}"
    on_rejoin: cib-bootstrap
