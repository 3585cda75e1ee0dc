# shellcheck shell=sh
# The baseline of tests/bench/bare. Runs in the live system, and installs that system's packages on the first disk with the commands that
# Debian's installer runs. The installer itself also loads its components and detects hardware. $1 is the network's first three numbers.
set -eu
export DEBIAN_FRONTEND=noninteractive

main() {
    packages=$(dpkg-query -W -f '${Package}\n' | grep -v '^grub\|^shim')
    ip route add default via "$1.2"
    echo "nameserver $1.3" >/etc/resolv.conf
    apt-get -q -y --no-install-recommends install debootstrap

    echo type=linux | sfdisk --lock /dev/sda
    udevadm settle
    mkfs.ext4 -q /dev/sda1
    udevadm trigger --settle /dev/sda1
    mount /dev/sda1 /mnt
    # Debian's installer switches dpkg's syncs off too.
    mkdir -p /mnt/etc/dpkg/dpkg.cfg.d
    echo force-unsafe-io >/mnt/etc/dpkg/dpkg.cfg.d/force-unsafe-io
    debootstrap --variant=minbase bookworm /mnt http://deb.debian.org/debian

    cp /etc/apt/sources.list /mnt/etc/apt/
    printf '#!/bin/sh\nexit 101\n' | install /dev/stdin /mnt/usr/sbin/policy-rc.d
    echo "UUID=$(blkid -o value -s UUID /dev/sda1) / ext4 defaults 0 1" >/mnt/etc/fstab
    for folder in dev proc sys; do mount --rbind /$folder /mnt/$folder; done
    chroot /mnt apt-get -q update
    # shellcheck disable=SC2086 # The words are package names.
    chroot /mnt apt-get -q -y --no-install-recommends install $packages grub-pc
    chroot /mnt grub-install /dev/sda
    # GRUB's graphical terminal hangs on a machine without a screen.
    echo GRUB_TERMINAL=console >>/mnt/etc/default/grub
    chroot /mnt update-grub

    rm /mnt/usr/sbin/policy-rc.d
    printf 'auto eno1\niface eno1 inet static\n    address %s\n' "$1.101/24" >/mnt/etc/network/interfaces
    cp -a /root/.ssh /mnt/root/
    sync
    fsfreeze -f /mnt
}

# The script arrives on standard input, which the commands must not read.
main "$@" </dev/null
