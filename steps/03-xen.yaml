id: xen
title: Install the hypervisor and boot it by default
section: Xen system
why: |
  Xen runs below Linux: the machine boots Xen, and Xen boots Linux as its privileged domain (dom0). So the boot loader
  must choose Xen, and dom0 must be told how much memory it may use: without `dom0_mem` dom0 takes all memory, and has
  to give some back, slowly, for each virtual machine.
tutorial: |
  `apt-get install ubuntu-xen-server`, with its questions answered by hand. On Debian the package is xen-system-amd64,
  without the 200 packages that it only recommends. That package's file in /etc/default/grub.d makes Xen the default
  entry; hapair adds a file that is read after it, and checks the resulting menu. This step installs the packages of all
  steps at once, which takes half the time while Xen is not running yet. On Ubuntu 7.10 the default entry is a number in
  menu.lst, and xend refuses every VM that another node sends: so hapair's configuration opens port 8002 on the
  cluster's network, to these two nodes only. Daemons that a package would start (Corosync, Pacemaker) are kept from
  starting, or they would form a cluster of one on each node; they stay masked until the step `messaging`. With
  `hypervisor: kvm` QEMU and libvirt are installed instead.
warnings:
  - With Secure Boot on, GRUB refuses to load Xen. Such a node is refused.
trouble:
  - "The default entry is still the one without Xen: another file in /etc/default/grub.d, or `default` in menu.lst, chooses it. Check with `grep default` in the menu."
  - "No dom0_mem: dom0 takes all memory, and VMs start slowly or not at all."
verify: "`grep -m1 'multiboot2.*xen' /boot/grub/grub.cfg` shows dom0_mem; the last `set default=` in that file names the entry with Xen (Ubuntu 7.10: `default` in /boot/grub/menu.lst is the number of the entry with xen-3.1.gz, counted from 0)"
needs: [hosts]
when: { hypervisor: [xen, kvm] }
takes: two to five minutes
actions:
  - packages:
      names: >-
        {{ platform.packages.hypervisor_xen }} {{ platform.packages.drbd }} {{ platform.packages.ocfs2 }}
        {{ platform.packages.cluster }} {{ fencing_packages }} {{ fencing_programs }} {{ platform.packages.tools }}
    when: { hypervisor: xen }
  - packages:
      names: "{{ platform.packages.hypervisor_kvm }}"
    when: { hypervisor: kvm }
  - service:
      name: "{{ platform.services.libvirt }}"
      enabled: "true"
      active: "true"
    when: { hypervisor: kvm }
  # libvirt uses the mainboard's UUID, and refuses to migrate between hosts with the same UUID. Guests survive a restart of libvirtd.
  - command:
      title: give libvirt a UUID of its own on each node
      run:
        - sh
        - -ec
        - |
          sed -i -e "\$a host_uuid = \"$(cat /proc/sys/kernel/random/uuid)\" $1" -e '/^host_uuid *=/d' "$2"
          sync "$2"
          systemctl try-restart libvirtd.service
        - sh
        - &own "# set by hapair for {{ node.name }}."
        - &libvirtd /etc/libvirt/libvirtd.conf
      unless: [grep, -qF, *own, *libvirtd]
    when: { hypervisor: kvm, same_uuid: "true" }
  - file: { path: &hook /etc/libvirt/hooks/qemu.d/hapair, template: kvm/hook.tera, mode: "0755" }
    when: { hypervisor: kvm }
  # libvirtd looks for hooks only when it starts or reloads.
  - command:
      title: keep 64 MiB in reserve, with which guests start on a full disk
      run: [sh, -c, 'systemctl try-reload-or-restart libvirtd.service && mkdir -p /var/lib/hapair && "$1" - prepare', sh, *hook]
      unless: [test, -e, /var/lib/hapair/reserve]
      undo: [rm, -f, /var/lib/hapair/reserve]
    when: { hypervisor: kvm }
  # Every later run reads this back, so that the guests keep their CPU model while one node has a newer kernel.
  - file: { path: /var/lib/hapair/processor, content: "{{ hypervisor.processor }}\n" }
    when: { hypervisor: kvm, accelerator: kvm }
  # If virtualisation is disabled in the firmware, the install fails here instead of at the start of the first VM.
  - command:
      title: load KVM
      run: [sh, -c, 'modprobe kvm_intel || modprobe kvm_amd']
      unless: [grep, -q, '^kvm_\(intel\|amd\) ', /proc/modules]
    when: { hypervisor: kvm, accelerator: kvm }

  - file:
      path: "{{ platform.paths.grub_xen }}"
      template: xen/grub.cfg.tera
    when: { hypervisor: xen, init: systemd }
  # Runs update-grub only if the menu is not correct yet.
  - boot-entry:
      arguments: "dom0_mem={{ hypervisor.dom0_memory_mib }}M,max:{{ hypervisor.dom0_memory_mib }}M"
    when: { hypervisor: xen, init: systemd }

  # Xen 3.1: its daemon must be configured to accept VMs, and GRUB's older menu contains the hypervisor's arguments itself.
  - file:
      path: "{{ platform.paths.xend_config }}"
      template: xen/xend-config.sxp.tera
    when: { hypervisor: xen, toolstack: xend }
  - boot-entry:
      arguments: "dom0_mem={{ hypervisor.dom0_memory_mib }}M"
    when: { hypervisor: xen, init: sysv }
