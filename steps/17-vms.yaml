id: vms
title: Define the virtual machines as cluster resources
section: Xen as cluster resource
why: |
  Both nodes have each VM's disk and configuration; the disk is on the VM's own mirror, or in a folder on the shared
  mount. The cluster starts the VM on one node and monitors it. When the VM has to leave that node, the cluster
  live-migrates it. When that node fails, the cluster starts the VM on the other node.
tutorial: |
  The page never shows a VM's configuration (a reader asked for it). The page's XML lacks brackets and attributes;
  without a timeout for migrate_to and migrate_from a live migration was aborted after 20 s, and 60 s for a start are
  too short on a busy node. hapair's guests are of type PVH, since Debian's Xen can't migrate PV guests live. Their
  disks are raw, sparse files. The VM's resource starts after the shared mount, and only on a node that has the mount.
  `target-role` is set once: a VM that you stop with `crm_resource -r vm01 -m -p target-role -v Stopped` stays stopped.
  Under Xen a VM with a blank disk has nothing to boot: it is defined but not started. With `prefer` and a stickiness
  below 100 a VM goes back to its preferred node when that node returns; with INFINITY it stays (comment 6).
warnings:
  - An image that is copied to the shared mount is copied through DRBD, at the speed of the link.
trouble:
  - "`xm migrate`: connection refused: xend on the other node does not listen on port 8002, or does not accept connections from this node."
  - "A live migration is aborted after 20 s: the operations migrate_to and migrate_from have no timeout of their own."
  - "A VM runs on both nodes: the Xen agent before Heartbeat 2.1.3 mistakes a migrating VM for a failed one; its monitor interval must be longer than a migration."
  - "KVM: unable to connect to server at 'node2:49152': a packet filter blocks the migration. A VM's memory is sent to the TCP ports 49152 to 49215 of the other node."
verify: "`crm_mon -1` shows each VM Started on one node; `crm_resource --move --resource vm01` moves it, `crm_resource --clear` removes the constraint that the move leaves behind (Ubuntu 7.10: `crm_resource -M -r vm01`, and `-U` removes it)"
needs: [boot]
takes: a minute for each VM, longer if an image is copied
actions:
  # smartmontools is for the step `health`.
  - packages:
      names: "{{ platform.packages.tools }} smartmontools"
    when: { hypervisor: [xen, kvm], init: systemd }
    on_rejoin: messaging

  - packages:
      names: "{{ platform.packages.images }}"
    when: { messaging: corosync, image: from }
    for: volumes
    on_rejoin: messaging

  - packages:
      names: "{{ vm.packages }}"
    when: { messaging: corosync, guest_packages: "true" }
    for: vms
    on_rejoin: messaging
  - packages:
      names: "{{ platform.packages.uefi_kvm }}"
    when: { messaging: corosync, hypervisor: kvm, firmware: uefi }
    for: vms
    on_rejoin: messaging
  # Debian's firmware trusts only Microsoft's certificates of 2011, and newer boot loaders are signed with those of 2023. The GUID is
  # Microsoft's, as the owner of a certificate.
  - command:
      title: "add Microsoft's certificates of 2023 to the first UEFI variables of {{ vm.name }}"
      run:
        - sh
        - -c
        - 'file=$1; shift; mkdir -p "${file%/*}" && virt-fw-vars "$@" --output "$file.new" && sync "$file.new" && mv "$file.new" "$file"'
        - sh
        - "{{ vm.uefi_template }}"
        - --input
        - "{{ platform.paths.uefi_variables_2011 }}"
        - --add-kek
        - &microsoft 77fa9abd-0359-4d32-bd60-28f4e78f784b
        - "{{ platform.paths.uefi_certificates }}/MicrosoftCorporationKEK2KCA2023.pem"
        - --add-db
        - *microsoft
        - "{{ platform.paths.uefi_certificates }}/WindowsUEFICA2023.pem"
        - --add-db
        - *microsoft
        - "{{ platform.paths.uefi_certificates }}/MicrosoftUEFICA2023.pem"
      unless: [test, -s, "{{ vm.uefi_template }}"]
      undo: [rm, -f, "{{ vm.uefi_template }}"]
    when: { secure_boot: "true", uefi_certificates: added }
    for: vms
    on_rejoin: messaging
  - packages:
      names: "{{ platform.packages.uefi_xen }}"
    when: { messaging: corosync, hypervisor: xen, firmware: uefi }
    for: vms
    on_rejoin: messaging

  - file:
      path: /usr/local/sbin/hapair-pygrub
      template: xen/pygrub.tera
      mode: "0755"
    when: { messaging: corosync, hypervisor: xen }
    on_rejoin: messaging

  - file: { path: &wrapper /usr/local/sbin/hapair-virtual-domain, template: kvm/virtual-domain.tera, mode: "0755" }
    when: &stock_agent { messaging: corosync, hypervisor: kvm, layout: ocfs2 }
    on_rejoin: messaging
  - command:
      title: leave the cluster's agent time to cut the power of a guest that does not shut down
      run: [*wrapper, divert]
      unless: [test, /usr/lib/ocf/resource.d/heartbeat/VirtualDomain, -ef, *wrapper]
      undo: [*wrapper, restore]
    when: *stock_agent
    on_rejoin: messaging

  # The VM's id lasts as long as its disk, so `undo` leaves the id. Graphs and backup records are stored by VM name; if the id differs, they
  # belong to an earlier VM of that name.
  - command:
      title: "record the id of {{ vm.name }}"
      run:
        - sh
        - -ec
        - |
          mkdir -p /var/lib/hapair && cd /var/lib/hapair
          if [ -e "vm-id-$1" ] || [ "$2" != by-name ]; then
              for note in done failed kept booted unconfirmed unbooted tested; do rm -f "backup-$note-$1"; done
              rm -f "last-backup/$1" "metrics/vm-$1" "crashed-$1" "has-agent-$1"
          fi
          echo "$2" >.vm-id && sync .vm-id && mv .vm-id "vm-id-$1" && sync .
        - sh
        - "{{ vm.name }}"
        - "{{ vm.id }}"
      unless: [grep, -qsxF, "{{ vm.id }}", "/var/lib/hapair/vm-id-{{ vm.name }}"]
    when: { messaging: corosync }
    for: vms
    on_rejoin: messaging
  # Every later run reads this back, so that a guest keeps the same machine identity.
  - file:
      path: "/var/lib/hapair/identity-{{ vm.name }}.conf"
      content: "uuid={{ vm.uuid }}\nmachine-version={{ vm.machine_version }}\n{% if vm.screen %}screen=true\n{% endif %}{% if vm.generation %}generation={{ vm.generation }}\n{% endif %}"
    when: { messaging: corosync, hypervisor: [xen, kvm], image: [demo, file, from, blank] }
    for: vms
    on_rejoin: messaging

  # CDs and cloud-init's seed are read-only, so each node has a copy of its own.
  - file:
      path: "{{ vm.media }}/media.sh"
      template: vm/media.tera
    when: { hypervisor: [xen, kvm], media: true }
    for: vms
    on_rejoin: messaging
  - cd:
      vm: "{{ vm.name }}"
      source: "{{ cd.source }}"
      on_second: "{{ cd.on_second }}"
      here: "{{ cd.here }}"
      path: "{{ cd.path }}"
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
    when: { hypervisor: [xen, kvm] }
    for: cds
    on_rejoin: messaging
  - file:
      path: "{{ vm.media }}/seed/meta-data"
      content: "{{ vm.cloud_init.meta_data }}"
    when: { hypervisor: [xen, kvm], cloud_init: true }
    for: vms
    on_rejoin: messaging
  - file:
      path: "{{ vm.media }}/seed/vendor-data"
      content: "{{ vm.cloud_init.vendor_data }}"
    when: { hypervisor: [xen, kvm], cloud_init: true }
    for: vms
    on_rejoin: messaging
  - file:
      path: "{{ vm.media }}/seed/network-config"
      content: "{{ vm.cloud_init.network_config }}"
    when: { hypervisor: [xen, kvm], cloud_init: true }
    for: vms
    on_rejoin: messaging
  - file:
      path: "{{ vm.media }}/seed/user-data"
      content: "{{ vm.cloud_init.user_data }}"
      mode: "0600"
      secret: "true"
    when: { hypervisor: [xen, kvm], cloud_init: true }
    for: vms
    on_rejoin: messaging
  - command:
      title: "create the cloud-init seed of {{ vm.name }}"
      run: [sh, "{{ vm.media }}/media.sh", seed]
      unless: [sh, "{{ vm.media }}/media.sh", seed-is-current]
      undo: [rm, -f, "{{ vm.seed }}", "{{ vm.media }}/seed.sum"]
    when: { hypervisor: [xen, kvm], cloud_init: true }
    for: vms
    on_rejoin: messaging

  # A TPM whose state is on the VM's mirror.
  - file:
      path: "{{ vm.dir }}/tpm.pl"
      template: vm/tpm.pl.tera
    when: { tpm: true }
    for: vms
    on_rejoin: messaging

  # A rehearsal without a hypervisor.
  - file:
      path: "{{ platform.paths.agents }}/StandIn"
      template: stand-in/StandIn.tera
      mode: "0755"
    when: { layout: ocfs2, hypervisor: stand-in }
    on_rejoin: messaging
  - shared-file:
      path: "{{ vm.dir }}/README"
      content: "A service stands in for {{ vm.name }} in this rehearsal: it writes its ticks here.\n"
      guard: "{{ storage.mount }}"
    when: { layout: ocfs2, hypervisor: stand-in }
    for: vms

  - shared-file:
      path: "{{ vm.dir }}/demo-guest.sh"
      template: guest/demo.sh.tera
      mode: "0755"
      guard: "{{ storage.mount }}"
    when: { layout: ocfs2, hypervisor: [xen, kvm], image: demo }
    for: vms
  - command:
      title: "create the demo guest {{ vm.name }}"
      run:
        - sh
        - -c
        - 'grep -qF " $1 ocfs2 " /proc/mounts || { echo "$1 is not mounted" >&2; exit 1; }; exec sh "$2"'
        - sh
        - "{{ storage.mount }}"
        - "{{ vm.dir }}/demo-guest.sh"
      unless:
        - sh
        - -c
        - '[ -s "$1/vmlinuz" ] && [ -s "$1/initrd.img" ] && [ -f "$2" ]'
        - sh
        - "{{ vm.dir }}"
        - "{{ vm.disk }}"
      timeout: "900"
      scope: pair
    when: { layout: ocfs2, hypervisor: [xen, kvm], image: demo }
    for: vms
  - disk-image:
      path: "{{ volume.path }}"
      mib: "{{ volume.mib }}"
      source: "{{ volume.source }}"
      guard: "{{ storage.mount }}"
    when: { layout: ocfs2, hypervisor: [xen, kvm], image: [file, blank] }
    for: volumes

  - image-import:
      disk: "{{ volume.id }}"
      source: "{{ volume.source }}"
      on_second: "{{ volume.source_on_second }}"
      local: "{{ volume.source_here }}"
      url: "{{ volume.url }}"
      member: "{{ volume.member }}"
      format: "{{ volume.format }}"
      other_files: "{{ volume.other_files }}"
      target: "{{ volume.path }}"
      mib: "{{ volume.mib }}"
      mount: "{{ storage.mount }}"
    when: { layout: ocfs2, messaging: corosync, image: from }
    for: volumes
  # QEMU bypasses the page cache. If such a write allocates a block, OCFS2's fdatasync does not commit the allocation, and a power failure
  # within five seconds loses the write. For a file with the attribute S, the write itself commits the allocation.
  - command:
      title: "make OCFS2 commit what is allocated for {{ volume.path }} at once"
      run: [chattr, +S, "{{ volume.path }}"]
      unless: [sh, -c, 'flags=$(lsattr "$1") && case ${flags%% *} in *S*) ;; *) false ;; esac', sh, "{{ volume.path }}"]
      scope: pair
    when: { layout: ocfs2, hypervisor: kvm, image: [demo, file, from, blank] }
    for: volumes

  - shared-file:
      path: "{{ vm.config }}"
      template: "xen/{{ platform.xen.vm_config }}.tera"
      mode: "{% if vm.secret %}0600{% else %}0644{% endif %}"
      secret: "{{ vm.secret }}"
      holds: "from the next start of {{ vm.name }} on"
      guard: "{{ storage.mount }}"
    when: { layout: ocfs2, hypervisor: xen, image: [demo, file, from, blank] }
    for: vms
  - vm-config:
      name: "{{ vm.name }}"
      source: "{{ vm.source }}"
      path: "{{ vm.config }}"
      mount: "{{ storage.mount }}"
      xm: "{{ platform.xen.vm_config == 'vm.xm' }}"
    when: { layout: ocfs2, hypervisor: xen, image: config }
    for: vms
  - vm-config:
      name: "{{ vm.name }}"
      language: libvirt
      source: "{{ vm.source }}"
      path: "{{ vm.dir }}/{{ vm.name }}.xml"
      mount: "{{ storage.mount }}"
    when: { layout: ocfs2, hypervisor: kvm, image: config }
    for: vms
  - shared-file:
      path: "{{ vm.dir }}/{{ vm.name }}.xml"
      template: kvm/domain.xml.tera
      mode: "{% if vm.secret %}0600{% else %}0644{% endif %}"
      secret: "{{ vm.secret }}"
      holds: "from the next start of {{ vm.name }} on"
      guard: "{{ storage.mount }}"
    when: { layout: ocfs2, hypervisor: kvm, image: [demo, file, from, blank] }
    for: vms
  # QEMU does not run as root. Its user must be able to traverse these folders, whatever created them and with whichever umask.
  - command:
      title: "let QEMU reach the disks in {{ vm.dir }}"
      run:
        - sh
        - -c
        - |
          chmod o+x "${1%/*}" "$1" || exit
          # The cluster does not try a VM again that has failed to start on both nodes. A new VM is not in the cluster yet.
          crm_resource --resource "$2" --query-xml >/dev/null 2>&1 || exit 0
          crm_resource --cleanup --resource "$2"
        - sh
        - "{{ vm.dir }}"
        - "{{ vm.name }}"
      unless: [sh, -c, 'closed=$(find "${1%/*}" "$1" -maxdepth 0 ! -perm -o+x) && [ -z "$closed" ]', sh, "{{ vm.dir }}"]
      scope: pair
    when: { layout: ocfs2, hypervisor: kvm, image: [demo, file, from, blank] }
    for: vms

  - cib:
      title: "the VM {{ vm.name }}"
      section: configuration
      template: cib/vm.xml.tera
    when: { layout: ocfs2, messaging: corosync }
    for: vms

  # layout: drbd-per-vm. A VM's configuration is on both nodes, and its disk is a device.
  - file:
      path: /usr/local/sbin/hapair-stand-in
      template: vm/stand-in.tera
      mode: "0755"
    when: { layout: drbd-per-vm, hypervisor: stand-in }
    on_rejoin: messaging
  - file:
      path: "{{ platform.paths.agents }}/counter"
      template: vm/counter-agent.tera
      mode: "0755"
    when: { layout: drbd-per-vm, hypervisor: stand-in }
    on_rejoin: messaging
  - file:
      path: "{{ vm.dir }}/demo-guest.sh"
      template: guest/demo.sh.tera
      mode: "0755"
    when: { layout: drbd-per-vm, hypervisor: [xen, kvm], image: demo }
    for: vms
    on_rejoin: messaging
  - command:
      title: "create the demo guest {{ vm.name }}"
      run: [sh, "{{ vm.dir }}/demo-guest.sh"]
      unless: [sh, -c, '[ -s "$1/vmlinuz" ] && [ -s "$1/initrd.img" ]', sh, "{{ vm.kernel_dir }}"]
      timeout: "900"
    when: { layout: drbd-per-vm, hypervisor: [xen, kvm], image: demo }
    for: vms
    on_rejoin: messaging
  - disk-copy:
      resource: "{{ vm.mirror }}"
      backing: "{{ volume.backing }}"
      minor: "{{ volume.minor }}"
      mib: "{{ volume.mib }}"
      source: "{{ volume.source }}"
    when: { layout: drbd-per-vm, hypervisor: [xen, kvm], image: file }
    for: volumes
  - image-import:
      disk: "{{ volume.id }}"
      source: "{{ volume.source }}"
      on_second: "{{ volume.source_on_second }}"
      local: "{{ volume.source_here }}"
      url: "{{ volume.url }}"
      member: "{{ volume.member }}"
      format: "{{ volume.format }}"
      other_files: "{{ volume.other_files }}"
      target: "{{ volume.path }}"
      mib: "{{ volume.mib }}"
      resource: "{{ vm.mirror }}"
      backing: "{{ volume.backing }}"
    when: { layout: drbd-per-vm, image: from }
    for: volumes
  # The UEFI variables start empty: the firmware finds the guest's boot loader, and records it in them.
  - command:
      title: "create the UEFI variables of {{ vm.name }}"
      run:
        - sh
        - -c
        - |
          drbdadm primary "$1" || exit 1
          dd if="$3" of="$2" conv=fsync status=none
          ended=$?
          tries=0
          until drbdadm secondary "$1" 2>/dev/null || [ $tries -gt 60 ]; do tries=$((tries + 1)); sleep 1; done
          [ $ended = 0 ] && lvchange --quiet --deltag hapair-empty "$4"
        - sh
        - "{{ vm.mirror }}"
        - "{{ volume.path }}"
        - "{{ vm.uefi_template }}"
        - "{{ volume.groups[node.number] }}/{{ volume.backing }}"
      unless: [sh, -c, '! lvs --noheadings -o lv_tags "$1" 2>/dev/null | grep -qw hapair-empty', sh, "{{ volume.groups[node.number] }}/{{ volume.backing }}"]
      scope: pair
    when: { layout: drbd-per-vm, hypervisor: kvm, image: uefi }
    for: volumes
  # Copying the image removes this tag only on the node where the copy ran.
  - command:
      title: "mark the disk {{ volume.backing }} as filled"
      run: [lvchange, --quiet, --deltag, hapair-empty, "{{ volume.groups[node.number] }}/{{ volume.backing }}"]
      unless: [sh, -c, '! lvs --noheadings -o lv_tags "$1" 2>/dev/null | grep -qw hapair-empty', sh, "{{ volume.groups[node.number] }}/{{ volume.backing }}"]
    when: { layout: drbd-per-vm, image: [from, uefi] }
    for: volumes
  - file:
      path: "{{ vm.config }}"
      template: "{{ vm.definition }}"
      mode: "{% if vm.secret %}0600{% else %}0644{% endif %}"
      secret: "{{ vm.secret }}"
    when: { layout: drbd-per-vm }
    for: vms
    on_rejoin: messaging
  - file:
      path: "{{ platform.paths.agents }}/vm"
      template: vm/agent.tera
      mode: "0755"
    when: { layout: drbd-per-vm, messaging: corosync }
    on_rejoin: messaging
  # Commands that change VMs rely on the agent and the scripts of their own release, and compare this number with theirs.
  - file: { path: /var/lib/hapair/installed-by, content: "{{ version }}\n" }
    when: { messaging: corosync }
  # After the agent, which makes the folders that the rule names.
  - file:
      path: "{{ vm.dir }}/apparmor.sh"
      template: vm/apparmor.tera
    when: { tpm: true }
    for: vms
    on_rejoin: messaging
  - command:
      title: let each guest connect to its own TPM
      run: [sh, "{{ vm.dir }}/apparmor.sh", allow]
      unless: [sh, "{{ vm.dir }}/apparmor.sh", is-allowed]
    when: { tpm: true }
    for: vms
    on_rejoin: messaging
  - cib:
      title: "the VM {{ vm.name }}"
      section: configuration
      template: cib/mirrored-vm.xml.tera
    when: { layout: drbd-per-vm, messaging: corosync }
    for: vms

  # Deletes a CD image that is no longer in the answers. This comes last, because a guest that still had the CD could not migrate.
  - command:
      title: "eject the CDs that {{ vm.name }} no longer has"
      run: [sh, "{{ vm.media }}/media.sh", eject, "{% for cd in vm.cds %}{{ cd.path }} {% endfor %}"]
      unless: [sh, "{{ vm.media }}/media.sh", ejected, "{% for cd in vm.cds %}{{ cd.path }} {% endfor %}"]
    when: { hypervisor: [xen, kvm], media: true }
    for: vms
  - command:
      title: "put the CD into the drive of {{ vm.name }}"
      run: [sh, "{{ vm.media }}/media.sh", insert, "{{ vm.cd }}"]
      unless: [sh, "{{ vm.media }}/media.sh", inserted, "{{ vm.cd }}"]
    when: { hypervisor: kvm, cd: true }
    for: vms
  - command:
      title: "delete the CDs that {{ vm.name }} no longer has"
      run: [sh, "{{ vm.media }}/media.sh", clean, "{% for cd in vm.cds %}{{ cd.path }} {% endfor %}"]
      unless: [sh, "{{ vm.media }}/media.sh", is-clean, "{% for cd in vm.cds %}{{ cd.path }} {% endfor %}"]
    when: { hypervisor: [xen, kvm], media: true }
    for: vms

  - stale-probes:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resources: "{% for vm in vms %}{{ vm.name }} {% endfor %}"
      agents: "{{ platform.paths.agents }}"
    when: { messaging: corosync }
  - join-ban: { node: "" }
    when: { messaging: corosync }
  - wait:
      for: resources
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resources: "{{ vm.name }}"
      limit: "600"
    when: { messaging: corosync }
    for: vms

  - file:
      path: "/root/cluster/{{ vm.name }}.xml"
      template: cib/0.6/vm.xml.tera
    when: { messaging: heartbeat }
    for: vms
  - file:
      path: "/root/cluster/{{ vm.name }}-location.xml"
      template: cib/0.6/vm-location.xml.tera
    when: { messaging: heartbeat }
    for: vms
  - command:
      title: "load the VM {{ vm.name }}"
      run: [sh, /root/cluster/load.sh, load, resources, "/root/cluster/{{ vm.name }}.xml"]
      unless: [sh, /root/cluster/load.sh, check, resources, "/root/cluster/{{ vm.name }}.xml"]
      scope: pair
    when: { messaging: heartbeat }
    for: vms
  - command:
      title: "load the preferred node of {{ vm.name }}"
      run: [sh, /root/cluster/load.sh, load, constraints, "/root/cluster/{{ vm.name }}-location.xml"]
      unless: [sh, /root/cluster/load.sh, check, constraints, "/root/cluster/{{ vm.name }}-location.xml"]
      scope: pair
    when: { messaging: heartbeat }
    for: vms
  - command:
      title: "wait until {{ vm.name }} runs"
      run: [cl_status, hbstatus]
      unless: [sh, /root/cluster/ready.sh, vm, "{{ vm.name }}"]
      wait: "600"
    when: { messaging: heartbeat }
    for: vms

  # Applies the disk limits to the running VM. Its definition already has them for the next start.
  - command:
      title: "give the running {{ vm.name }} the limits of its disks"
      run:
        - sh
        - -ec
        - |
          group='--group-name hapair'
          [ "$2$3" != 00 ] || group=
          for disk in $(virsh -q domblklist --details "$1" | awk '$2 == "disk" { print $3 }'); do
              virsh -q blkdeviotune "$1" "$disk" --live --total-bytes-sec "$2" --total-iops-sec "$3" $group
          done
        - sh
        - "{{ vm.name }}"
        - "{{ vm.disk_rate }}"
        - "{{ vm.disk_iops }}"
      unless:
        - sh
        - -c
        - |
          [ ! -e "/run/libvirt/qemu/$1.xml" ] || exec awk -F '>' -v RS='<' -v wanted="$2 $3" '
              /^disk / { is_disk = /device=.disk/; rate = iops = 0; group = "" }
              $1 == "total_bytes_sec" { rate = $2 } $1 == "total_iops_sec" { iops = $2 } $1 == "group_name" { group = $2 }
              $1 == "/disk" && is_disk && (group == "hapair" ? rate " " iops : "0 0") != wanted { exit 1 }' "/run/libvirt/qemu/$1.xml"
        - sh
        - "{{ vm.name }}"
        - "{{ vm.disk_rate }}"
        - "{{ vm.disk_iops }}"
    when: { hypervisor: kvm, layout: drbd-per-vm }
    for: vms
