id: ssh-keys
title: Let root on each node log in to the other
section: Setting up STONITH
why: |
  Live migration with Xen needs a login: `xl migrate` sends the memory of a running machine through SSH, as root, and
  nobody is there to answer a prompt. The tutorial's fencing (external/ssh) logs in as well. So each node must know the
  other's root key and host key.
tutorial: |
  `scp id_rsa.pub node2:/root/.ssh/authorized_keys` deletes every key that was authorised there (a reader lost his keys
  that way), and the page shows only one direction. The login that follows asks about the host key and fails without a
  terminal. hapair generates a key only if root has none, appends the public keys, and reads the host keys on each node
  itself, over the connection that is already trusted, and not from the network.
warnings:
  - Whoever becomes root on one node is root on the other. In a pair that shares its storage that is the case anyway.
trouble:
  - "`Host key verification failed`: /root/.ssh/known_hosts has an older key for that name; hapair replaces it with the node's own."
  - "`Permission denied`: sshd_config does not let root log in with a key (`PermitRootLogin prohibit-password` allows it; AllowUsers and AuthorizedKeysFile may prevent it too). `hapair check` names the cause (`root-login`)."
verify: "`ssh -o BatchMode=yes root@node2 uname -n` on node1 prints node2, and the other way round"
needs: [hosts]
takes: a few seconds
actions:
  - ssh-key: { comment: "root@{{ node.name }}" }
  - ssh-trust:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      addresses: ["{{ nodes[0].address }}", "{{ nodes[1].address }}"]
  # Root's ssh uses port 22 by default, and so do the programs that call it: xl, libvirt, external/ssh.
  - file:
      path: /etc/ssh/ssh_config.d/hapair.conf
      template: ssh/peer.conf.tera
    when: { ssh_port: other }
  - ssh-login: { peer: "{{ peer.name }}" }
