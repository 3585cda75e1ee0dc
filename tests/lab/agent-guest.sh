#!/bin/sh
# Runs in the guest of `backup-guest`, in place of the lab's recorder: the real guest agent, a file system on the second disk, and a writer
# that syncs each number there and then on the first disk.
case $1 in
serve)
	read -r request text
	cat /proc/sys/kernel/random/boot_id
	case $request in
	# Not synced: only a freeze gets it to the disk.
	put) echo "$text" >/data/unsynced ;;
	get) cat /data/unsynced /found ;;
	count) cat /data/count ;;
	esac
	echo ok
	;;
start)
	for module in /more-modules/*.ko; do insmod "$module"; done
	echo 0 >/proc/sys/vm/dirty_writeback_centisecs
	mkdir -p /data /var/run
	mount -t ext4 /dev/vdb /data 2>/dev/null || { mke2fs -F /dev/vdb >/dev/null && mount -t ext4 /dev/vdb /data; }
	echo "disks $(head -n 1 /data/count) $(dd if=/dev/vda bs=512 skip=2048 count=1 status=none | tr -d '\0')" >/found
	for port in /sys/class/virtio-ports/*; do /qemu-ga -t /var/run -p "/dev/${port##*/}" -d; done
	number=1000000
	while number=$((number + 1)); do
		echo $number | dd of=/data/count conv=notrunc,fsync status=none
		echo $number | dd of=/dev/vda bs=512 seek=2048 conv=sync,fsync status=none
	done &
	read -r mac </sys/class/net/eth0/address || exit
	ip address add "198.18.80.$((0x${mac##*:}))/24" dev eth0
	ip link set eth0 up
	exec nc -ll -p 7000 -e "$0" serve
	;;
esac
