id: program
title: Put hapair on both nodes
section: Monitoring tool
why: |
  Both nodes keep the pair's configuration. With hapair installed on the nodes too, every command works on either node
  without an answers file, even if the workstation that installed the pair is gone. A newer hapair on a node is never
  replaced. If a node has hapair's package installed, the package's program is used.
trouble:
  - "`this hapair does not run there`: the program was built for a newer release or another processor. The install continues without it; install hapair's package on the node."
verify: "`hapair status` on either node"
needs: [ssh-keys]
when: { init: systemd }
takes: a few seconds
actions:
  - own-program: { path: /usr/local/bin/hapair }
