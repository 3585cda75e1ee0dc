usage: hapair vm grow VM SIZE [--disk NUMBER]
title: "Grow the disk of {{ vm }} to {{ size }}"
why: |
  Enlarges the volume on both nodes and then the DRBD device, while the VM runs. The new size goes into
  the answers file.
refused:
  - the VM has no mirror of its own, or the two copies are not equal
  - the disk is already larger
  - the disks of all VMs would take more than 80 % of the pool, or room that is reserved for snapshots (--ignore pool-reserve)
example: { size: 20 GiB, mib: 20480, volume: vm-NAME, volume_mib: 20484, number: 0, minor: 1, mode: clean, absent: "" }
actions:
  - script:
      title: "enlarge the volume {{ group }}/{{ volume }}"
      files: [extend.sh]
      args: ["{{ group }}/{{ volume }}", "{{ volume_mib }}"]
  - on: "{{ absent }}"
    if: absent
    script:
      title: "move DRBD's metadata to the new end of {{ volume }}"
      files: [resize_missed.sh]
      args: ["{{ group }}/{{ volume }}", "{{ mirror }}/{{ number }}"]
  - on: "{{ node }}"
    script:
      title: "let DRBD use all of {{ volume }}"
      files: [as_primary.sh, resize.sh]
      args: ["{{ mirror }}", "{{ minor }}", "{{ mib }}", "{{ mirror }}/{{ number }}", "{{ mode }}", "{% if absent %}--assume-peer-has-space{% endif %}"]
      # The device grows once both nodes agree.
      wait: 120
  - on: "{{ node }}"
    if: kvm
    script:
      title: "tell {{ vm }} that its disk has grown"
      files: [blockresize.sh]
      args: ["{{ vm }}", "{{ minor }}"]
summary: >-
  {% if mode == "sync" %}DRBD is copying the new part: {{ vm }} can't fail over until `hapair status` no longer
  shows the resync. {% endif %}Now enlarge the partition and its file system inside the VM.
