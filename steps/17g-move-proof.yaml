id: move-proof
title: Prove that a guest moves live
section: Xen as cluster resource
why: |
  Whether libvirt moves a guest between these two machines shows only when it is tried, and a move that fails at a
  shutdown costs a restart. So a small guest with the VMs' processor model and without a disk is moved there and back,
  once. Both nodes record that. Your VMs stay where they are.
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
