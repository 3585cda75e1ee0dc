# Comes after as_primary.sh. Lets DRBD use all of an enlarged volume: $1 resource, $2 minor, $3 MiB, $4 RESOURCE/VOLUME, $5 `clean` or `sync`;
# $6 is an option for a node whose peer is down.
#
# A resync of the new part makes the peer's whole copy Inconsistent until it ends. New space in a thin pool reads as zeros on both nodes,
# so only the old place of DRBD's metadata differs. `clean` zeroes that through DRBD instead; the guest must not see the new size yet.
resize() {
	[ "$mode" = clean ] || { drbdadm -- ${alone:+"$alone"} resize "$volume"; return; }
	read -r old <"/sys/block/drbd$minor/size"
	# DRBD accepts --assume-clean only while it is connected. A peer that is down gets the new part with its resync.
	drbdadm -- "${alone:---assume-clean}" resize "$volume" || return 1
	# The device grows once both nodes agree.
	tries=0
	while read -r new <"/sys/block/drbd$minor/size" && [ "$new" -le "$old" ]; do
		tries=$((tries + 1))
		[ $tries -le 120 ] || { echo "/dev/drbd$minor has not grown" >&2; return 1; }
		sleep 1
	done
	# In sectors: the bitmap has one bit for 4 KiB, and the rest of the metadata fits into 1 MiB.
	length=$(((old / 262144 + 256) * 8))
	[ $length -le $((new - old)) ] || length=$((new - old))
	dd if=/dev/zero of="/dev/drbd$minor" bs=1M seek=$((old * 512)) count=$((length * 512)) \
		iflag=count_bytes oflag=seek_bytes,direct conv=fsync status=none
}

apply() {
	minor=$2 volume=$4 mode=$5 alone=$6
	trap '' HUP
	case $(drbdadm role "$1" | head -n 1) in
	Primary/*) resize ;;
	*) as_primary "$1" resize ;;
	esac
}

check() {
	read -r sectors <"/sys/block/drbd$2/size" && [ $((sectors / 2048)) -ge "$3" ]
}
