id: drbd-module
title: Load DRBD's kernel module, now and at boot
section: drbd8 modules
why: |
  DRBD does its work in the kernel. The module must exist for the running kernel (under Xen: the kernel of dom0), be
  loaded, and be loaded again at each boot. The module's version decides which dialect DRBD's configuration file is
  written in, whatever version the tools have.
tutorial: |
  The tutorial builds the module with `m-a a-i drbd8-module-source`, and on Ubuntu 7.10 hapair still does so (with the
  package drbd8-source, while the Xen kernel runs; it notices a module that was built for the previous kernel). Since
  Linux 2.6.33 the module is part of the kernel, so on Debian there is nothing to build and no compiler is needed.
  `update-modules` no longer does anything. `modprobe drbd` alone does not survive a reboot, so hapair also writes the
  module to /etc/modules-load.d. Debian's cloud kernel (linux-image-cloud-amd64) has no OCFS2 and can't run as dom0:
  hapair refuses that kernel.
trouble:
  - "`modprobe: FATAL: Module drbd not found` after a reboot: the module was built for the previous kernel. Build it while the kernel with Xen runs (`m-a -l \"$(uname -r)\"`)."
  - "m-a: `kernel headers ... could not be found`: install linux-headers for exactly `uname -r`."
verify: "`cat /proc/drbd` shows `version: 8.4.11` or similar on both nodes (Ubuntu 7.10: 8.0.3)"
needs: [xen-boot]
takes: a few seconds; minutes if packages have to be installed or the module has to be built
actions:
  # Without Xen, this is the first step that installs anything. It installs the packages of all steps at once, which takes half the time.
  - packages:
      names: >-
        {{ platform.packages.drbd }} {{ platform.packages.ocfs2 }} {{ platform.packages.cluster }}
        {{ fencing_packages }} {{ fencing_programs }} {{ platform.packages.tools }}
    when: { hypervisor: [kvm, stand-in] }
  - packages:
      names: "{{ platform.packages.drbd }}"
    when: { hypervisor: xen }
  - command:
      title: build the drbd module for the running kernel
      run:
        - sh
        - -c
        - |
          set -e
          kernel=$(uname -r)
          export DEBIAN_FRONTEND=noninteractive
          apt-get -q -y install "linux-headers-$kernel"
          m-a --text-mode --non-inter -l "$kernel" a-i drbd8
          depmod -a "$kernel"
      # A module that was built for the original kernel, and not for the running one with Xen, does not count.
      unless: [sh, -c, 'built=$(modinfo -F vermagic drbd 2>/dev/null) && [ "${built%% *}" = "$(uname -r)" ]']
      timeout: "3600"
    when: { drbd_module: built }
  - kernel-module:
      name: drbd
      dialect: "{{ drbd.dialect }}"
    when: { drbd_module: shipped }
  - kernel-module:
      name: drbd
      dialect: "{{ drbd.dialect }}"
      built: "true"
    when: { drbd_module: built }
