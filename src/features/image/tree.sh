# shellcheck shell=sh
# Runs inside the new Debian tree. Finishes the system that nodes get, and collects the image's boot files in /hapair-iso.
# $CACHED has a line for each set of packages to download.
set -eu
iso=/hapair-iso
mkdir -p $iso/live $iso/boot/grub/i386-pc $iso/EFI/BOOT $iso/EFI/debian /etc/default/grub.d

# The boot loader's packages must update the copies that hapair installs.
debconf-set-selections <<END
grub-efi-amd64 grub2/force_efi_extra_removable boolean true
grub-efi-amd64 grub2/update_nvram boolean false
grub-pc grub-pc/install_devices_empty boolean true
END

echo 'I: building the initramfs'
# The microcode packages would otherwise look at the processor of the computer that builds the image.
for vendor in intel amd64; do cp -p /etc/default/$vendor-microcode /tmp/; done
printf 'IUCODE_TOOL_INITRAMFS=early\nIUCODE_TOOL_SCANCPUS=no\n' >/etc/default/intel-microcode
echo AMD64UCODE_INITRAMFS=early >/etc/default/amd64-microcode
hook=/etc/initramfs-tools/hooks/hapair
cat >$hook <<'END'
#!/bin/sh
[ "${1-}" != prereqs ] || exit 0
. /usr/share/initramfs-tools/hook-functions
manual_add_modules isofs loop squashfs overlay
END
chmod 755 $hook
kernel=$(linux-version list)
rm -f "/boot/initrd.img-$kernel"
update-initramfs -c -k "$kernel"
rm $hook
mv /tmp/intel-microcode /tmp/amd64-microcode /etc/default/
cp "/boot/vmlinuz-$kernel" $iso/live/vmlinuz
cp "/boot/initrd.img-$kernel" $iso/live/initrd.img

echo 'I: preparing the boot loaders for BIOS and UEFI'
grub=/usr/lib/grub
cp $grub/i386-pc/*.mod $grub/i386-pc/*.lst $grub/i386-pc/boot_hybrid.img $iso/boot/grub/i386-pc/
grub-mkimage -O i386-pc-eltorito -p /boot/grub -o $iso/boot/grub/i386-pc/eltorito.img biosdisk iso9660
cp /usr/lib/shim/shimx64.efi.signed $iso/EFI/BOOT/BOOTX64.EFI
# Under Secure Boot, GRUB loads no modules. Debian's signed GRUB for CDs lacks those for RAID, and would not find an installed system.
cp $grub/x86_64-efi-signed/grubx64.efi.signed $iso/EFI/BOOT/grubx64.efi
: >$iso/live/hapair
printf 'search --file --set=root /live/hapair\nconfigfile /boot/grub/grub.cfg\n' >$iso/EFI/debian/grub.cfg
mkfs.vfat -C $iso/boot/efi.img 8192 >/dev/null
mcopy -s -i $iso/boot/efi.img $iso/EFI ::
getconf GNU_LIBC_VERSION >$iso/live/libc

echo "I: downloading the pair's other packages"
apt-get clean
echo "$CACHED" | while read -r names; do
    # shellcheck disable=SC2086 # The words are package names.
    apt-get -qq -y --no-install-recommends --download-only install $names >/dev/null
done

# Nothing of the computer that builds the image stays, and nothing that two nodes must not share.
rm -f /etc/ssh/ssh_host_* /etc/hostname /etc/resolv.conf /var/lib/dbus/machine-id /var/lib/systemd/random-seed /etc/nvme/host* \
    /etc/apt/apt.conf.d/99mmdebstrap /etc/dpkg/dpkg.cfg.d/99mmdebstrap
: >/etc/machine-id
echo LANG=C.UTF-8 >/etc/default/locale
# With their packages' configuration, these daemons would form a cluster of one node. The step `messaging` unmasks them.
for name in corosync pacemaker; do ln -sf /dev/null /etc/systemd/system/$name.service; done
echo 'I: compressing the system'
