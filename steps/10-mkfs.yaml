id: mkfs
title: Create the cluster file system
section: File system
why: |
  The OCFS2 file system is created once, on one node, on the DRBD device (never on the partition beneath it); DRBD
  copies it to the other node. Its label is the cluster's name, and it has slots for two nodes. It belongs to o2cb's
  cluster, so that no other cluster can mount it by mistake.
tutorial: |
  `mkfs.ocfs2 /der/drbd0` has a typo and no label, and the page does not say that it must run only once. mkfs.ocfs2
  overwrites ext4 or swap without asking, so hapair checks first, and refuses a device that is not empty. `erase` in the
  answers allows overwriting the device only if both nodes are named, if that consent was not already used for what the
  partition held before DRBD, and if no file system was ever created here. An OCFS2 file system that is labelled with
  the cluster's name is kept. An interrupted mkfs is recognised by its UUID, which was noted beforehand, and is
  repeated.
trouble:
  - "`Wrong medium type`: this node is not Primary."
  - "mkfs.ocfs2 stops because the device already holds an OCFS2 file system: hapair keeps it if its label is the cluster's name; otherwise check what it holds."
verify: "`mounted.ocfs2 -d /dev/drbd0` shows the stack o2cb, the cluster ocfs2 and the label"
needs: [drbd-promote, o2cb]
when: { layout: ocfs2 }
takes: up to a minute
actions:
  - filesystem:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      device: "{{ drbd.device }}"
      backing: ["{{ nodes[0].device }}", "{{ nodes[1].device }}"]
      erase: ["{{ nodes[0].erase }}", "{{ nodes[1].erase }}"]
      label: "{{ cluster }}"
      cluster: ocfs2
      stack: "{{ platform.ocfs2.stack }}"
      slots: "2"
      resource: "{{ storage.resource }}"
    on_rejoin: cib-bootstrap
  - node-record:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ storage.resource }}"
      made: ocfs2
      device: "{{ drbd.device }}"
    on_rejoin: cib-bootstrap
  # If the link failed meanwhile, there are two disconnected Primaries. That must be noticed before anything is mounted.
  - drbd-connection:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ storage.resource }}"
      minor: "{{ drbd.minor }}"
      dialect: "{{ drbd.dialect }}"
      port: "{{ storage.port }}"
      files: ["{{ platform.paths.drbd_resource }}"]
    on_rejoin: cib-bootstrap
