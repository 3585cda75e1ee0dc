usage: hapair vm clone VM NEW [--snapshot LABEL] [--bridge BRIDGE]
title: "Copy the disks of {{ vm }} for {{ new }}"
why: |
  Takes thin snapshots on both nodes, for which a running guest is paused briefly. The snapshots become the
  disks of the clone, which is then added like any VM. An existing snapshot of a VM is on one node only, so
  when such a snapshot is cloned, DRBD copies the disks to the other node.
refused:
  - the pair has no KVM with a mirror for each VM, or the two copies are not equal
  - the name is in use, or a removed VM of that name has left its disk
  - the disks of all VMs would take more than 80 % of the pool
example: { new: copy, label: "", run: "1", volumes: [] }
actions:
  - on: "{{ node }}"
    script:
      title: "{% if label %}snapshot {{ vm }}+{{ label }}{% else %}pause {{ vm }} if it runs, and snapshot its disks{% if peer %} on both nodes{% endif %}{% endif %}"
      files: [device.sh, pause.sh, clone.sh]
      args: ["{{ vm }}", "{{ new }}", "{{ run }}", "{{ peer }}", "{{ label }}"]
      more_args: volumes
      timeout: 900
