id: hosts
title: Give both nodes their names and let them find each other
section: Network configuration
why: |
  DRBD, OCFS2 and the cluster all identify a node by what `uname -n` prints: the name in their configuration files must
  match it. Both names must resolve to the addresses of the cluster's own network, without a name server, since the
  cluster has to work when the name server does not.
tutorial: |
  The page's table of names lacks the addresses. The page also does not mention that the installer of Debian and Ubuntu
  writes `127.0.1.1 node1` into /etc/hosts. With that line a node finds itself at a loopback address, and OCFS2 and the
  cluster messaging listen where the peer can't reach them. hapair removes the node's own name from every 127.* line and
  lists it with the cluster's address, after its fully qualified form, so that `hostname -f` still prints what it
  printed before. Other names on such a line stay, and so does everything else in the file. If cloud-init rewrites the
  file at each boot (`manage_etc_hosts`), /etc/cloud/cloud.cfg.d/99-hapair.cfg stops it.
warnings:
  - A node that already runs a cluster or DRBD under another name is refused, not renamed.
trouble:
  - "The names disappear after a reboot, or after a while: something else writes /etc/hosts too (cloud-init with the machine's own data, or configuration management). Add both nodes' lines to that tool's configuration; `hapair check` names the tool (`hosts-owner`)."
  - "`getent hosts node2` prints another address: `hosts:` in /etc/nsswitch.conf must begin with `files`, and no daemon may cache old names."
  - "A node already runs DRBD or a cluster under another name: write that name in the answers, or remove its configuration first."
verify: "`uname -n` on each node; `getent hosts node2` on node1 prints the address from the answers, and the other way round"
takes: a moment
actions:
  - host-names:
      name: "{{ node.name }}"
      address: "{{ node.address }}"
      peer: "{{ peer.name }}"
      peer_address: "{{ peer.address }}"
