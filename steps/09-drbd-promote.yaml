id: drbd-promote
title: Make both nodes Primary
section: The initial sync
why: |
  Only a Primary may write to /dev/drbd0. Both nodes are Primary at the same time, because during a live migration the
  virtual machine has its disk open on both for a moment, and because OCFS2 is mounted on both.
tutorial: |
  "change the resource to master with following command on both nodes": the term is Primary. On the second node it works
  only with `allow-two-primaries`, and hapair does not do it before both sides are UpToDate: a Primary whose data is
  still being copied is switched off by its own handler when the link is cut.
trouble:
  - "`Multiple primaries not allowed by config`: allow-two-primaries is missing."
  - "`Refusing to be Primary without at least one UpToDate disk`: the first copy is not finished, or was never started."
verify: "`cat /proc/drbd` shows `Primary/Primary` on both nodes"
needs: [drbd-sync]
when: { layout: ocfs2 }
takes: a few seconds
actions:
  # A replacement node joins first: nothing may write to a file system in use from outside the cluster, where it can't be fenced.
  - drbd-role:
      resource: "{{ storage.resource }}"
      minor: "{{ drbd.minor }}"
    on_rejoin: cib-bootstrap
