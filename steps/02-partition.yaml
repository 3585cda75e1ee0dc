id: partition
title: Find or create the partition for DRBD
section: Disc partition
why: |
  DRBD mirrors one partition of each node to the other. The partition must exist on both nodes, hold nothing that
  anybody wants to keep, and have the same usable size: DRBD uses only the size of the smaller partition, and refuses a
  peer that becomes smaller later. This step never writes to the partition itself, and changes no existing entry of a
  partition table.
tutorial: |
  "partition the disc in three partitions ... /dev/sda1 as /root /dev/sda2 as swap /dev/sda3 as drbd8 (just leave it as
  it is at the time of installation)". The page means `/`, not /root, and gives no sizes. hapair uses the partition if
  it exists. If not, and if `create` under `storage` says so, hapair creates it in the free space after the last
  partition with `sfdisk --append`, after saving the table to /var/lib/hapair/partition-table-DISK-N.sfdisk. With
  `create: rest` both partitions become as large as the smaller disk allows. A device that holds anything (a file
  system, swap, LVM, RAID, somebody else's DRBD metadata, or just bytes that are not zero) is refused until the answers
  name it by its serial number or by-id name (`erase`). A node with a `volume_group` gets the logical volume `hapair` in
  that group instead of a partition.
warnings:
  - Disk names can change. A name under /dev/disk/by-id always means the same disk; /dev/sda3 may mean another one after any boot of a node with several disks.
trouble:
  - "The two partitions differ in size: DRBD uses the smaller size, and refuses a peer that becomes smaller later. With `create: rest` both partitions get the same size."
  - "`Re-reading the partition table failed`: the disk is in use, and the kernel keeps the old table; reboot that node, then continue."
verify: "`lsblk -b -o NAME,SIZE,FSTYPE,MOUNTPOINTS` shows the partition on both nodes with the same size, no file system of its own and no mount point (Ubuntu 7.10 has no lsblk: `sfdisk -s /dev/sda3`, `cat /proc/mounts /proc/swaps`)"
needs: [hosts]
takes: a few seconds
actions:
  - packages:
      names: "{{ platform.packages.partition }}"
  # These actions are for a node with a `volume_group`. They do nothing on a node that has a device of its own.
  - file:
      path: &volume /usr/local/sbin/hapair-volume
      template: boot/volume.tera
      mode: "0755"
    when: &grouped { volume_group: set }
  - command:
      title: "{% if node.volume_group %}create the logical volume {{ node.volume_group }}/hapair for the pool{% else %}use {{ node.device }}{% endif %}"
      run: [*volume, create, "{{ storage.create }}"]
      unless: [sh, -c, '[ -z "$1" ] || [ -b "$2" ]', sh, "{{ node.volume_group }}", "{{ node.device }}"]
    when: *grouped
  - file:
      path: /etc/systemd/system/hapair-volume.service
      template: boot/volume.service.tera
    when: *grouped
  - service:
      name: hapair-volume
      enabled: "true"
    when: *grouped
  - partition:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      devices: ["{{ nodes[0].device }}", "{{ nodes[1].device }}"]
      erase: ["{{ nodes[0].erase }}", "{{ nodes[1].erase }}"]
      cluster: "{{ cluster }}"
      create: "{{ storage.create }}"
      resource: "{{ storage.resource }}"
      minor: "{{ drbd.minor }}"
      pool: "{{ storage.layout == 'drbd-per-vm' }}"
