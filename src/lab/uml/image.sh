# Makes the root file system of the lab's machines: image.sh ROOTFS-TAR MODULES-FOLDER INIT-SCRIPT TREE IMAGE SIZE
# GUEST-KERNEL-PACKAGES RECORDER CLOCK-SOURCE
# Run by root, or by anybody under fakeroot: nothing here needs a loop device or a mount.
set -eu
# depmod and mke2fs live there, and not every user has it in PATH.
PATH=$PATH:/usr/sbin:/sbin
rootfs=$1 modules=$2 init=$3 tree=$4 image=$5 size=$6 guest_kernel=$7 recorder=$8 clock=$9
rm -rf "$tree"
mkdir -p "$tree"
tar -C "$tree" --numeric-owner -xf "$rootfs"
version=$(basename "$modules")
mkdir -p "$tree/lib/modules"
cp -r "$modules" "$tree/lib/modules/$version"
depmod -b "$tree" "$version"
# The demo guests' kernel is only unpacked: its package would build an initramfs that nothing boots.
for package in "$guest_kernel"/linux-*-cloud-*.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar -C "$tree" --keep-directory-symlink -x
done
for kernel in "$tree"/boot/vmlinuz-*; do depmod -b "$tree" "${kernel##*/vmlinuz-}"; done
install -D -m 755 "$recorder" "$tree/usr/local/lib/hapair/demo-guest.local"
# libvirt starts each emulator that it finds, to learn what it can do.
rm -f "$tree/usr/bin/qemu-system-i386"
# libvirtd hands LD_PRELOAD on to QEMU.
cc -O2 -shared -fPIC -o "$tree/usr/local/lib/lab-clock.so" "$clock"
chmod 644 "$tree/usr/local/lib/lab-clock.so"
mkdir -p "$tree/usr/lib/systemd/system/libvirtd.service.d"
printf '[Service]\nEnvironment=LD_PRELOAD=/usr/local/lib/lab-clock.so\n' > "$tree/usr/lib/systemd/system/libvirtd.service.d/lab.conf"
install -m 755 "$init" "$tree/sbin/hapair-init"
echo '/dev/ubda / ext4 errors=remount-ro 0 1' > "$tree/etc/fstab"
# Packages come from a folder of the host that hapair-init mounts: no network, no mirror.
rm -rf "$tree"/etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/srv/packages ./' > "$tree/etc/apt/sources.list"
rm -rf "$tree"/var/lib/apt/lists/*
# Each machine gets its own keys and its own machine-id from the seed.
rm -f "$tree"/etc/ssh/ssh_host_*
: > "$tree/etc/machine-id"
mkdir -p "$tree/etc/ssh/sshd_config.d"
printf 'PermitRootLogin prohibit-password\nUseDNS no\n' > "$tree/etc/ssh/sshd_config.d/lab.conf"
# Work that a server does once a day would start with the first boot here and hold dpkg's lock.
for unit in apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer e2scrub_reap.service \
    fstrim.timer man-db.timer; do
    ln -sf /dev/null "$tree/etc/systemd/system/$unit"
done
# Starting a process costs about twenty times as much as on metal, so what these machines have no use for is left out of their start:
# logins on terminals, drivers and mounts for hardware that isn't there, what is made anew after an upgrade, and udev's work for
# everything but disks and networks. Without a unit for each of their terminals systemd also reads its units anew in a fraction
# of the time.
for unit in getty@.service modprobe@drm.service modprobe@efi_pstore.service modprobe@fuse.service \
    sys-fs-fuse-connections.mount dev-hugepages.mount dev-mqueue.mount sys-kernel-tracing.mount \
    proc-sys-fs-binfmt_misc.automount systemd-binfmt.service systemd-pstore.service; do
    ln -sf /dev/null "$tree/etc/systemd/system/$unit"
done
# Nor does a login need a systemd of its own, or a message of the day: a migration logs in twice.
ln -sf /dev/null "$tree/etc/systemd/system/user@.service"
sed -i /pam_motd/d "$tree/etc/pam.d/sshd"
# What makes units out of something else runs each time that systemd reads its units: only for /etc/fstab and init scripts.
mkdir -p "$tree/etc/systemd/system-generators"
for generator in "$tree"/usr/lib/systemd/system-generators/*; do
    case ${generator##*/} in
    systemd-fstab-generator | systemd-sysv-generator) ;;
    *) ln -sf /dev/null "$tree/etc/systemd/system-generators/${generator##*/}" ;;
    esac
done
# `systemctl enable` lets this set the links of an init script too, which takes many times as long as the rest; where there is a unit
# nobody reads them.
install=$tree/usr/lib/systemd/systemd-sysv-install
mv "$install" "$install.real"
cat >"$install" <<'END'
#!/bin/sh
for name; do :; done
[ -e "/usr/lib/systemd/system/$name.service" ] || exec "$0.real" "$@"
[ "$1" != is-enabled ] || [ -e "/etc/systemd/system/multi-user.target.wants/$name.service" ]
END
chmod 755 "$install"
mkdir -p "$tree/etc/udev/rules.d" "$tree/etc/systemd/system/systemd-udev-trigger.service.d"
echo 'SUBSYSTEM=="tty", TAG-="systemd"' > "$tree/etc/udev/rules.d/99-zz-terminals.rules"
printf '[Service]\nExecStart=\nExecStart=-udevadm trigger --action=add --subsystem-match=block --subsystem-match=net\n' \
    > "$tree/etc/systemd/system/systemd-udev-trigger.service.d/lab.conf"
touch -r "$tree/usr" "$tree/etc/.updated" "$tree/var/.updated"
rm -f "$image"
truncate -s "$size" "$image"
# The journal and inode tables are initialised now: a machine must not spend its first minutes on that.
mke2fs -q -F -t ext4 -L root -E lazy_itable_init=0,lazy_journal_init=0 -d "$tree" "$image"
rm -rf "$tree"
