# shellcheck shell=sh disable=SC2154 # ROOT and rootmnt are variables of initramfs-tools.
# Mounts the live system in the initramfs: the compressed Debian, below a layer in memory. It mounts no other device than the image.
mount_top() { :; }
mount_premount() { :; }
mount_bottom() { :; }

mountroot() {
    live=/run/hapair-live label=${ROOT#LABEL=}
    for module in isofs loop squashfs overlay; do modprobe $module; done
    mkdir -p $live/medium $live/system $live/memory
    tries=0
    # udev in the initramfs does not read the labels of CDs.
    until mount -t iso9660 -o ro "$(blkid -c /dev/null -l -t "LABEL=$label" -o device)" $live/medium 2>/dev/null; do
        tries=$((tries + 1))
        [ $tries != 180 ] || panic "hapair's image was not found on a USB stick or a CD. Write the file to the whole stick, with dd."
        sleep 1
    done
    mount -t squashfs -o ro,loop $live/medium/live/filesystem.squashfs $live/system
    mount -t tmpfs -o mode=755 tmpfs $live/memory
    cp -a $live/medium/live/root $live/memory/root
    mkdir $live/memory/work
    mount -t overlay -o lowerdir=$live/system,upperdir=$live/memory/root,workdir=$live/memory/work overlay "$rootmnt"
    echo "$label" >$live/label
}
