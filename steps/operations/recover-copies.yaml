usage: hapair recover copies VM --keep NODE
title: "Repair the copies of {{ mirror }}"
why: |
  For each differing block that the comparison has recorded, writes the version of the node named by `--keep`
  through DRBD, so that both copies get that version. A running guest is paused briefly for every 128 KiB, and
  what the guest has written since the comparison is kept. If the repair is interrupted, the same command
  continues it.
refused:
  - no difference is recorded, a node is down, or the mirror is not healthy
  - that node could not read the blocks
  - with OCFS2, a VM is not stopped
example: { kept: node2, keep: 2, guest: kvm, revision: 1, shared: false }
actions:
  - on: "{{ node }}"
    script:
      title: "write {{ kept }}'s version of the blocks to both copies"
      files: [as_primary.sh, repair_copies.sh]
      args: ["{{ mirror }}", "{{ keep }}", "{{ guest }}", "{{ revision }}", "{{ shared }}"]
      timeout: 604800
summary: |
  Both copies have {{ kept }}'s version. The old ones stay in /var/lib/hapair/repaired-{{ mirror }} on both nodes.
  {% if shared %}A node may still have a bad block in its memory: run `hapair node reboot` for each before you start the VMs.
  {%- elif guest != "off" %}If the guest has read a bad block, it may keep that in its memory until its next restart.{% endif %}
