id: mount
title: Mount the file system on both nodes
section: File system
why: |
  The configuration and the disks of the virtual machines are stored on the shared file system, at the same path on both
  nodes. What one node writes, the other must be able to read at once: hapair tests that with a small file from each
  node.
tutorial: |
  The page mounts by hand, and has nothing but a script of two lines for the next boot. hapair does not write to
  /etc/fstab either: at boot the mount has to wait for DRBD's Primary role, so the cluster or the boot script mounts the
  file system (step `boot`).
trouble:
  - "`Unable to access cluster service while trying initialize cluster`: o2cb is offline."
  - "mount hangs on the second node: TCP port 7777 is blocked between the nodes."
verify: "`mount | grep ocfs2` on both nodes; a file written on one node is visible on the other"
needs: [mkfs]
when: { layout: ocfs2 }
takes: up to half a minute
actions:
  - stale-probes:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resources: o2cb
      agents: "{{ platform.paths.agents }}"
    when: { start: cluster, messaging: corosync }
    on_rejoin: cib-bootstrap
  - mount:
      device: "{{ drbd.device }}"
      path: "{{ storage.mount }}"
      fstype: ocfs2
      options: noatime,_netdev
      managed: "fs-{{ storage.resource }}-clone"
    on_rejoin: cib-bootstrap
  - cross-read:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      path: "{{ storage.mount }}"
    on_rejoin: cib-bootstrap
