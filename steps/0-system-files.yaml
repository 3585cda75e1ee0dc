id: system-files
title: Install Debian
section: OS installation
why: |
  The image contains a Debian with the packages of the recommended pair, and all other packages as files in apt's cache.
  hapair copies that system to the disks, and gives it the node's name, addresses and a new machine ID. The system keeps the
  live system's SSH host key and root's authorized keys. The boot loader comes last, so that a server never boots a system
  that is incomplete.
tutorial: |
  "Install two Ubuntu 7.10 servers", by hand, from a CD.
trouble:
  - "`unsquashfs` reports read errors: the stick was removed or is damaged, or the BMC has lost its virtual CD. Boot the server from the image again, and repeat the command."
verify: "the step `system-start` boots the new system"
needs: [system-disks]
when: { system_disks: set }
takes: one to three minutes from a USB stick
actions:
  - system-script: { title: copy Debian to the disks, template: system/copy.tera }
  - system-script: { title: "configure the system as {{ node.name }}", template: system/configure.tera }
  - system-script: { title: set root's password, template: system/password.tera, secret: "{{ system.root_password_hash }}" }
  - system-script: { title: let the system unlock its disk at boot, template: system/unlock.tera }
    when: { encryption: set }
  - system-script: { title: install the boot loader, template: system/loader.tera }
