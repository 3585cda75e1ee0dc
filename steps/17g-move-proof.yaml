id: move-proof
title: Prove that a guest moves live
section: Xen as cluster resource
why: |
  Only a test shows whether libvirt can live-migrate a guest between these two nodes, and a migration that fails during
  a node's shutdown restarts the guest. So hapair migrates a small diskless guest with the VMs' CPU model to the other
  node and back, once. Both nodes record the result. Your VMs stay where they are.
trouble:
  - "`Attempt to migrate guest to the same host`: libvirt has the same UUID for both nodes. Run `hapair install`, or restart libvirtd if you have changed `host_uuid`."
  - "`unable to connect to server`: a packet filter blocks the TCP ports 49152 to 49215 between the nodes."
verify: "`hapair-prove-move now` on either node"
needs: [vms]
when: { hypervisor: kvm, init: systemd }
takes: a few seconds
actions:
  - file: { path: /etc/hapair/move-proof.xml, template: kvm/move-proof.xml.tera }
    on_rejoin: messaging
  - file: { path: &program /usr/local/sbin/hapair-prove-move, template: kvm/prove-move.tera, mode: "0755" }
  - command:
      title: move a small guest to the other node and back
      run: [*program, once]
      unless: [sh, -c, '[ -x "$1" ] && "$1" state', sh, *program]
      undo: [rm, /var/lib/hapair/move.proved]
      timeout: "1800"
