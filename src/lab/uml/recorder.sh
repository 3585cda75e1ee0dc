#!/bin/sh
# Runs in the demo guests of the lab, so that a proof can ask the guest itself. One request per connection to TCP port 7000; each
# answer begins with the guest's boot id and ends with "ok". src/lab/recorder.rs is the client.
#
#     write N      writes record N to a sector of its own, and answers when it is synced
#     read N       the records below N that are on the disk
#     shutdown     the boot id of the last boot that ended with a clean shutdown
#     size         sectors of the disk
#     disks, cards each with its size in MiB, rounded down to 8; or with its address, PCI bus and driver
#     cd           the first word on the CD
#     busy, idle   starts and ends rewriting memory without a pause
#     reboot
#
# `write` and `read` take the name of another disk after the number.
first=vda
[ ! -e /sys/block/sda ] || first=sda
disk=/dev/$first
# The demo guest's own tick is at the start of the disk.
shutdown_sector=2040
first_record=2048
read -r boot_id </proc/sys/kernel/random/boot_id

put() { echo "$2" | dd of="$disk" bs=512 seek="$1" conv=sync,fsync status=none; }
get() { dd if="$disk" bs=4096 skip=$(($1 / 8)) count=$((($2 + 7) / 8)) iflag=direct status=none | tr -d '\0'; }

case ${1-} in
serve)
    read -r request number other
    disk=/dev/${other:-$first}
    echo "$boot_id"
    case $request in
    write) put $((first_record + number)) "record $number" ;;
    read) get $first_record "$number" ;;
    shutdown) get $shutdown_sector 1 ;;
    size) cat /sys/block/$first/size ;;
    disks) for it in /sys/block/[sv]d*; do echo "disk ${it##*/} $(($(cat "$it/size") / 2048 / 8 * 8))"; done ;;
    cards) for it in /sys/class/net/eth*; do
        echo "card $(cat "$it/address") $(readlink "$it" | grep -o '0000:..' | tail -n 1) $(basename "$(readlink "$it/device/driver")")"
    done | sort ;;
    cd) echo "cd $(head -c 64 /dev/sr0 2>/dev/null | cut -d ' ' -f 1)" ;;
    busy)
        for _ in 1 2 3 4 5; do cat /bin/busybox; done >/busy
        while [ -e /busy ]; do dd if=/busy of=/dirty bs=1M conv=notrunc; done </dev/null >/dev/null 2>&1 &
        ;;
    idle) rm -f /busy ;;
    reboot) { sleep 1 && reboot -f; } </dev/null >/dev/null 2>&1 & ;;
    *) false ;;
    esac && echo ok
    ;;
stop) put $shutdown_sector "$boot_id" ;;
start)
    # The lab numbers its guests by the last byte of their MAC address.
    read -r mac </sys/class/net/eth0/address || exit
    address=198.18.80.$((0x${mac##*:}))
    ip address add "$address/24" dev eth0
    ip link set eth0 up
    # After a takeover the bridges still look for this guest on the other node.
    arping -q -U -c 2 -I eth0 "$address" &
    exec nc -ll -p 7000 -e "$0" serve
    ;;
esac
