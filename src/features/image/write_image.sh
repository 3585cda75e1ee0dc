# shellcheck shell=sh
# Writes an image that boots as a CD and as a disk, with BIOS and with UEFI.
# $1 the folder with Debian  $2 the folder with the live system's own files  $3 the label  $4 the image
chmod -R u=rwX,go=rX "$2"
chmod 755 "$2/live/root/usr/local/bin/hapair"
[ ! -e "$2/live/root/root" ] || chmod -R go= "$2/live/root/root"
# The live system loads a second initramfs. The empty rules keep udev from starting RAID and LVM, which would write to the disks.
mkdir -p "$2/initramfs/etc/udev"
cp -a "$2/live/root/etc/udev/rules.d" "$2/initramfs/etc/udev/"
(cd "$2/initramfs" && find . -mindepth 1 | cpio --quiet -o -H newc -R 0:0) >"$2/live/live.cpio"
rm -r "$2/initramfs"
xorriso -report_about WARNING -as mkisofs -o "$4" -V "$3" -R -uid 0 -gid 0 \
    --grub2-mbr "$1/boot/grub/i386-pc/boot_hybrid.img" --protective-msdos-label \
    -b boot/grub/i386-pc/eltorito.img -no-emul-boot -boot-load-size 4 -boot-info-table --grub2-boot-info \
    --efi-boot boot/efi.img -efi-boot-part --efi-boot-image "$1" "$2"
