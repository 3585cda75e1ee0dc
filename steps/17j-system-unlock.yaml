id: system-unlock
title: Let the recovery key unlock the system disk over SSH
section: Disc partition
why: |
  On a node that hapair has installed with `encryption`, the initramfs unlocks the system disk with Clevis. If that fails,
  the node asks for the recovery key on its console, and on an SSH port of its own. This step keeps the initramfs current
  with the node's address and with the keys that may log in as root. Each node also gets the host key of its peer's
  initramfs, so that `hapair encryption unlock` can verify that key. A node with a plain system disk is left as it is.
tutorial: |
  The page encrypts nothing.
trouble:
  - "A locked node does not answer: its initramfs uses a single network interface, without a bond or a VLAN. Type the recovery key at the console."
verify: "`lsinitramfs /boot/initrd.img-$(uname -r)` lists clevis and dropbear"
needs: [encryption, ssh-keys]
when: { encrypted_system: set }
takes: a minute
actions:
  - file: { path: /etc/initramfs-tools/conf.d/hapair, template: encryption/initramfs.conf.tera }
  - command:
      title: rebuild the initramfs
      run: [&script /usr/local/sbin/hapair-crypt, update-initramfs]
      unless: [*script, is-initramfs-current]
      timeout: "1800"
  - command:
      title: "note the host key of the initramfs of {{ peer.name }}"
      run: [sh, -c, '[ "$3" = true ] || { key=$(ssh -n -o BatchMode=yes "root@$2" "$1" host-key) && echo "$key" >/etc/hapair/peer-unlock-key; }', sh, *script, "{{ peer.name }}", "{{ single }}"]
      unless: [sh, -c, '[ "$3" = true ] || [ "$(ssh -n -o BatchMode=yes "root@$2" "$1" host-key)" = "$(cat /etc/hapair/peer-unlock-key 2>/dev/null)" ]', sh, *script, "{{ peer.name }}", "{{ single }}"]
