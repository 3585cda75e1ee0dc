id: boot
title: Bring up the storage at each boot, and prove fencing
section: Init script
why: |
  With one mirror per VM, a systemd unit brings up all mirrors at boot, and each VM's resource agent promotes that VM's
  mirror. With `layout: ocfs2`, after a reboot the DRBD resource has to become Primary and be mounted before the cluster
  starts a VM on it. At `halt` the order is reversed: the VMs leave, then the file system is unmounted, then DRBD is
  demoted, and only then may O2CB and the network stop. With `start: cluster` the cluster itself does this, with clones
  on both nodes and order and colocation constraints. With `start: script` a boot script does it, as in the tutorial. At
  the end of this step, each node in turn really fences its peer. A fencing device that responds may still belong to the
  wrong machine; the only proof is a machine that went down, and came back with everything that it ran.
tutorial: |
  The page's script has two lines, mounts /mnt although the VMs are in /drbd0, waits for nothing, and is linked as S99
  in rc3.d: but Debian and Ubuntu boot into runlevel 2, and S99 comes after Heartbeat. Nothing unmounts at `halt`. "This
  can be integrated in Heartbeat", it says, and readers asked how (comment 6): this step does it. drbd.service, o2cb and
  xendomains stay disabled, or the same things would be started twice. DRBD now also takes part in fencing
  (resource-and-stonith): if only the replication link fails, the two nodes must not both go on writing; only from this
  step on can the cluster handle that. The cluster adopts the running services without interruption: the cluster first
  only monitors, in maintenance mode, and takes control once it has found everything running. O2CB is not the resource
  systemd:o2cb: at `halt` systemd and Pacemaker would wait for each other.
warnings:
  - Each node is switched off once, without warning, the first by a command, the second by the cluster itself, after the cluster link was cut on purpose (also by a command if fencing uses SSH, which needs that link, if the link can't be cut, or while VMs run). No VM is defined yet. If the pair has VMs and its fencing was changed, move them away first.
  - After a node was replaced, only the new machine is switched off.
trouble:
  - "The fencing proof was made for another fencing configuration: `hapair status` reports that, and `hapair step boot` repeats the proof."
  - "With SBD the proof also covers /etc/default/sbd and the header of the disk, on both nodes. While the file or the header can't be read, nothing is proved and no node is fenced; `hapair status` says which of the two is unreadable."
  - "The fencing proof is not possible now: `--skip-fencing-proof CLUSTER` continues without it. The skipped proof is recorded, and `hapair status` keeps reporting it."
  - "The boot waits forever: `wfc-timeout` in drbd.conf is 0 or missing."
  - "`halt` hangs while it unmounts: something stopped o2cb or the network first; check the numbers of the K links, or `systemctl list-dependencies`."
verify: "One mirror per VM: `systemctl is-active hapair-drbd`. OCFS2: `crm_mon -1` shows the DRBD clone Promoted and the file system's clone Started on both nodes; after a reboot too (Ubuntu 7.10: `ls /etc/rc2.d` has S60o2cb, S70drbd, S72mountdrbd.sh, S75heartbeat)"
needs: [stonith]
takes: about five minutes; each node reboots once
actions:
  # on_rejoin: Pacemaker probes and starts resources as soon as a replacement node joins, so all that it calls must be there by then.
  - service:
      name: "{{ platform.services.drbd }}"
      enabled: "false"
    when: { init: systemd }
    on_rejoin: messaging
  - service:
      name: "{{ platform.services.xendomains }}"
      enabled: "false"
    when: { hypervisor: xen }
    on_rejoin: messaging
  # Otherwise this service would suspend the guests at `halt`, without the cluster's knowledge.
  - service:
      name: libvirt-guests
      enabled: "false"
    when: { hypervisor: kvm, init: systemd }
    on_rejoin: messaging

  - file:
      path: /etc/systemd/system/hapair-addresses.service
      template: boot/addresses.service.tera
    when: { init: systemd }
    on_rejoin: messaging
  - service:
      name: hapair-addresses
      enabled: "true"
    when: { init: systemd }
    on_rejoin: messaging

  # Package upgrades must not restart what the guests depend on.
  - file:
      path: /etc/apt/apt.conf.d/52hapair
      template: upgrades/apt.conf.tera
    when: { messaging: corosync }
  - file:
      path: /etc/needrestart/conf.d/hapair.conf
      template: upgrades/needrestart.conf.tera
    when: { messaging: corosync }
  - file:
      path: &policy /usr/local/sbin/hapair-policy-rc.d
      template: upgrades/policy-rc.d.tera
      mode: "0755"
    when: { messaging: corosync }
  # update-alternatives leaves a file of your own in place; `hapair check` then says what to add to it.
  - command:
      title: keep package upgrades from restarting the cluster
      run: [update-alternatives, --install, /usr/sbin/policy-rc.d, policy-rc.d, *policy, "1"]
      unless: [grep, -qsxF, *policy, /var/lib/dpkg/alternatives/policy-rc.d]
      undo: [update-alternatives, --remove, policy-rc.d, *policy]
    when: { messaging: corosync }

  # start: cluster
  - file:
      path: "{{ platform.paths.agents }}/o2cb"
      template: boot/o2cb.tera
      mode: "0755"
    when: { start: cluster, layout: ocfs2, messaging: corosync }
    on_rejoin: messaging
  - service:
      name: "{{ platform.services.o2cb }}"
      enabled: "false"
    when: { start: cluster, layout: ocfs2, messaging: corosync }
    on_rejoin: messaging

  # O2CB refuses a peer that has another timeout.
  - command:
      title: take OCFS2's measured timeout from the other node
      run:
        - sh
        - -c
        - |
          line=$(ssh -n -o BatchMode=yes "root@$1" cat "$2") || exit
          echo "${line#*=}" >/sys/kernel/config/cluster/ocfs2/heartbeat/dead_threshold && echo "$line" >"$2" && sync "$2"
        - sh
        - "{{ peer.name }}"
        - &measured /etc/default/o2cb-measured
      unless: [sh, -c, '[ -e "$2" ] || ! ssh -n -o BatchMode=yes -o ConnectTimeout=10 "root@$1" test -e "$2"', sh, "{{ peer.name }}", *measured]
    when: { start: cluster, layout: ocfs2, messaging: corosync, timing: fast }
    on_rejoin: messaging

  # Needed when a fenced node has rebooted before its peer learns that the fencing has finished.
  - file:
      path: /etc/systemd/system/hapair-o2net.service
      template: boot/o2net.service.tera
    when: { layout: ocfs2, messaging: corosync }
    on_rejoin: messaging
  - file:
      path: /etc/systemd/system/pacemaker.service.d/50-hapair.conf
      template: boot/pacemaker.conf.tera
    when: { init: systemd, messaging: corosync }
    on_rejoin: messaging

  - file:
      path: /etc/systemd/system/libvirtd.service.d/50-hapair.conf
      template: boot/libvirtd.conf.tera
    when: &awake { timing: fast, hypervisor: kvm }
  - command:
      title: keep libvirtd running
      run: [sh, -c, 'systemctl daemon-reload && systemctl start libvirtd virtlogd']
      unless: [sh, -c, '[ "$(systemctl show --value -p NeedDaemonReload libvirtd.service)" != yes ] && systemctl is-active --quiet libvirtd']
    when: *awake

  # start: script
  - file:
      path: "{{ platform.paths.mountdrbd }}"
      template: boot/mountdrbd.sh.tera
      mode: "0755"
    when: { start: script, layout: ocfs2, init: systemd }
    on_rejoin: messaging
  - file:
      path: /etc/systemd/system/mountdrbd.service
      template: boot/mountdrbd.service.tera
    when: { start: script, layout: ocfs2, init: systemd }
    on_rejoin: messaging
  # This makes systemd reload its units, so it comes after all unit files.
  - service:
      name: hapair-o2net
      enabled: "true"
    when: { layout: ocfs2, messaging: corosync }
    on_rejoin: messaging
  - command:
      title: make systemd reload its units
      run: [systemctl, daemon-reload]
      # On a replacement node Pacemaker is still masked. A masked unit with a drop-in always reports that it needs a reload; unmasking
      # reloads it.
      unless: [sh, -c, 'case $(systemctl show --value -p LoadState -p NeedDaemonReload pacemaker.service mountdrbd.service hapair-o2net.service corosync-qdevice.service) in *loaded?yes*) exit 1 ;; esac']
    when: { init: systemd }
    on_rejoin: messaging
  # At shutdown, systemd stops each QEMU as soon as this target has stopped. The target must be active so that Pacemaker stops first.
  - command:
      title: keep guests running at shutdown until they have moved
      run: [systemctl, start, virt-guest-shutdown.target]
      unless: [systemctl, is-active, --quiet, virt-guest-shutdown.target]
    when: { hypervisor: kvm, init: systemd }
    on_rejoin: messaging
  - service:
      name: mountdrbd
      enabled: "true"
      active: "true"
    when: { start: script, layout: ocfs2, init: systemd }
    on_rejoin: messaging

  - cib:
      title: clones of DRBD, O2CB and the file system
      section: configuration
      template: cib/storage.xml.tera
      takeover: "true"
    when: { start: cluster, layout: ocfs2, messaging: corosync }
  - wait:
      for: resources
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resources: "drbd-{{ storage.resource }}-clone o2cb-clone fs-{{ storage.resource }}-clone"
      heals: o2cb
      limit: "600"
    when: { start: cluster, layout: ocfs2, messaging: corosync }
  - file:
      path: "{{ platform.paths.fence_peer }}"
      template: drbd/fence-peer.tera
      mode: "0755"
    when: { fence_handler: translated, start: cluster, layout: ocfs2, messaging: corosync }
    on_rejoin: messaging
  - file:
      path: "{{ platform.paths.drbd_fencing }}"
      template: drbd/fencing.res.tera
    when: { layout: ocfs2, messaging: corosync }
    on_rejoin: messaging
  # Loads DRBD's fencing setting: from here on, DRBD asks the cluster before it continues without its peer.
  - drbd-connection:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ storage.resource }}"
      minor: "{{ drbd.minor }}"
      dialect: "{{ drbd.dialect }}"
      port: "{{ storage.port }}"
      files: ["{{ platform.paths.drbd_resource }}", "{{ platform.paths.drbd_fencing }}"]
    when: { layout: ocfs2, messaging: corosync }
    on_rejoin: messaging

  # layout: drbd-per-vm. All mirrors come up at boot; the VMs' own agent decides which node may write.
  - file: { path: /usr/local/sbin/hapair-mirrors, template: boot/mirrors.tera, mode: "0755" }
    when: { layout: drbd-per-vm, messaging: corosync }
    on_rejoin: messaging
  - file:
      path: /etc/systemd/system/hapair-drbd.service
      template: boot/drbd.service.tera
    when: { layout: drbd-per-vm, messaging: corosync }
    on_rejoin: messaging
  - command:
      title: make systemd reload hapair-drbd.service
      run: [systemctl, daemon-reload]
      unless: [sh, -c, '[ "$(systemctl show --value -p NeedDaemonReload hapair-drbd.service)" != yes ]']
    when: { layout: drbd-per-vm, messaging: corosync }
    on_rejoin: messaging
  - service:
      name: hapair-drbd
      enabled: "true"
      active: "true"
    when: { layout: drbd-per-vm, messaging: corosync }
    on_rejoin: messaging
  # The VMs' resource agent needs the sector size when the disk is missing.
  - command:
      title: note the sector size of the disk
      run: [sh, -c, 'blockdev --getss "$1" >"$2" && sync "$2"', sh, "{{ node.device }}", &sectors /var/lib/hapair/sector-size]
      unless: [sh, -c, 'read -r noted <"$2" && [ "$(blockdev --getss "$1" || echo "$noted")" = "$noted" ]', sh, "{{ node.device }}", *sectors]
      undo: [rm, *sectors]
    when: { layout: drbd-per-vm, messaging: corosync }
    on_rejoin: messaging
  # Otherwise udev would activate the pool in the initramfs, and kill the check of a large pool after three minutes.
  - command:
      title: leave the pool's activation to hapair-drbd.service
      run: [vgchange, -q, --setautoactivation, "n", "{{ pool.group }}"]
      unless: [sh, -c, 'state=$(vgs --noheadings -o vg_autoactivation "$1") && [ "${state#*enabled}" = "$state" ]', sh, "{{ pool.group }}"]
      undo: [vgchange, -q, --setautoactivation, "y", "{{ pool.group }}"]
    when: { messaging: corosync }
    for: pools
    on_rejoin: messaging
  - file:
      path: "{{ platform.paths.fence_peer }}"
      template: drbd/vm-fence-peer.tera
      mode: "0755"
    when: { layout: drbd-per-vm, messaging: corosync }
    on_rejoin: messaging
  - file:
      path: "{{ platform.paths.drbd_fencing }}"
      template: drbd/vm-fencing.res.tera
    when: { layout: drbd-per-vm, messaging: corosync }
    on_rejoin: messaging
  - drbd-connection:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ vm.mirror }}"
      minor: "{{ vm.number }}"
      dialect: "{{ drbd.dialect }}"
      port: "{{ vm.port }}"
      files: ["/etc/drbd.d/{{ vm.mirror }}.res", "{{ platform.paths.drbd_fencing }}"]
    when: { layout: drbd-per-vm, messaging: corosync }
    for: vms
    on_rejoin: messaging

  - fencing-limit: &limit
      devices: "{{ fencing.first.devices }}"
      usual: "{{ fencing.first.usual }}"
      followed: "{{ fencing.first.followed }}"
      shared: "{{ storage.layout == 'ocfs2' }}"
      skip: "{{ fencing.skip_proof }}"
    when: { fencing: levels, messaging: corosync }
  # Fencing is proved here and not in the step `stonith`: from now on a fenced node rejoins automatically, so the proof also covers that,
  # and DRBD's part in fencing. No VM exists yet.
  - fencing-shot:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      victim: "{{ nodes[0].name }}"
      method: "{{ fencing.method }}"
      mount: "{{ storage.shared_mount }}"
      skip: "{{ fencing.skip_proof }}"
    when: { messaging: corosync }
  - fencing-proof:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      victim: "{{ nodes[0].name }}"
      method: "{{ fencing.method }}"
      mount: "{{ storage.shared_mount }}"
      skip: "{{ fencing.skip_proof }}"
    when: { messaging: corosync }
  # Sets the fencing delay from what the first proof measured. It comes before `fencing-cut`, so that this action proves the delay too.
  - fencing-delay: &delay
      device: "{{ fencing.delayed }}"
      fast: "{{ timing.fast }}"
      witness: "{{ witness != '' }}"
    when: &timed { fencing: [ipmi, agent, levels], messaging: corosync }
  # When both nodes try to fence each other and no VM runs, the second node is switched off.
  # If the cluster has fenced that node by itself, no fencing command is needed for it.
  - fencing-cut:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      victim: "{{ nodes[1].name }}"
      links: ["{{ nodes[1].address }}", "{{ nodes[1].second_address }}"]
      method: "{{ fencing.method }}"
      mount: "{{ storage.shared_mount }}"
      skip: "{{ fencing.skip_proof }}"
    when: { messaging: corosync }
  - fencing-shot:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      victim: "{{ nodes[1].name }}"
      method: "{{ fencing.method }}"
      mount: "{{ storage.shared_mount }}"
      skip: "{{ fencing.skip_proof }}"
    when: { messaging: corosync }
  - fencing-proof:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      victim: "{{ nodes[1].name }}"
      method: "{{ fencing.method }}"
      mount: "{{ storage.shared_mount }}"
      skip: "{{ fencing.skip_proof }}"
    when: { messaging: corosync }
  - fencing-delay: *delay
    when: *timed
  - fencing-limit: *limit
    when: *timed
  - ocfs2-timeout:
      is_measured: "{{ timing.fast and fencing.method in ['ipmi', 'agent'] }}"
      lost_after: "{{ timing.token + timing.consensus }}"
      pace: "{{ pace }}"
    when: { start: cluster, layout: ocfs2, messaging: corosync }
  - fencing-identity:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      queries: "{{ fencing.identity_queries }}"
    when: { fencing: [ipmi, agent, levels], messaging: corosync }

  # Init scripts: o2cb (60), drbd (70), the mount (72), Heartbeat (75); in reverse order at shutdown.
  - file:
      path: "{{ platform.paths.mountdrbd }}"
      template: boot/mountdrbd.init.tera
      mode: "0755"
    when: { init: sysv, layout: ocfs2 }
  - service:
      name: mountdrbd.sh
      enabled: "true"
      links: "{{ platform.links.mountdrbd }}"
    when: { init: sysv, layout: ocfs2 }
  - service:
      name: "{{ platform.services.o2cb }}"
      enabled: "true"
      links: "{{ platform.links.o2cb }}"
    when: { init: sysv, layout: ocfs2 }
  - service:
      name: "{{ platform.services.drbd }}"
      enabled: "true"
      links: "{{ platform.links.drbd }}"
    when: { init: sysv }
