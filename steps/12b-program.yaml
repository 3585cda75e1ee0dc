id: program
title: Put hapair on both nodes
section: Monitoring tool
why: |
  Both nodes keep the pair's configuration. With hapair itself there too, every command works on either of them without
  an answers file, also when the workstation that installed the pair is gone. A newer hapair on a node is never replaced,
  and where hapair's package is installed, that is used.
trouble:
  - "`this hapair does not run there`: it was built for a newer release or another processor. The install goes on without it; install hapair's package on the node."
verify: "`hapair status` on either node"
needs: [ssh-keys]
when: { init: systemd }
takes: a few seconds
actions:
  - own-program: { path: /usr/local/bin/hapair }
