id: system-disks
title: Partition and format the system disks
section: Disc partition
why: |
  Each system disk gets a boot partition and a root partition. On a node without a separate `device`, a third partition
  takes the rest and stores the VMs. With two disks, each pair of partitions becomes a RAID 1, so that either disk can
  boot the node alone. With `encryption`, the root partition is encrypted, and a fourth partition holds /boot. The step
  runs only on a server that was booted from hapair's image.
tutorial: |
  "partition the disc in three partitions": root, swap and the partition for DRBD. hapair creates no swap, because a node
  that swaps misses the cluster's deadlines. The partition for DRBD is the third one here too.
warnings:
  - A disk that holds data is refused until `erase_system_disks` names it.
trouble:
  - "`holds a system that hapair has installed`: the server was booted into the live system although it has a system. Reboot it, and it starts that system."
verify: "`lsblk -o NAME,SIZE,FSTYPE,PARTLABEL` shows the partitions; with two disks, /proc/mdstat shows [UU] for each array"
when: { system_disks: set }
takes: a few seconds
actions:
  # The disk key must exist before the root file system. The step `encryption` describes these actions.
  - command:
      title: check that the node has a TPM
      run: ["false"]
      unless: [sh, -c, '[ -c /dev/tpmrm0 ] || { echo "this node has no TPM 2.0: turn it on in the firmware, or use unlock: tang" >&2; exit 121; }']
    when: { live: "true", unlock_by_tpm: set }
  - tang-server: {}
    when: { live: "true", tang_on_witness: set }
  - file: { path: /usr/local/sbin/hapair-crypt, template: encryption/script.tera, mode: "0755" }
    when: &encrypted { live: "true", encryption: set }
  - disk-key: { stage: offer }
    when: *encrypted
  - disk-key: { stage: copy }
    when: *encrypted
  - system-disks:
      disks: "{{ system.disks }}"
      erase: "{{ system.erase }}"
      root_mib: "{{ system.root_mib }}"
      interfaces: "{% for interface in system.interfaces %}{{ interface.name }} {% endfor %}"
      time_zone: "{{ system.time_zone }}"
      template: system/disks.tera
