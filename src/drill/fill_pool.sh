# fill_pool.sh GROUP POOL VOLUME COUNTER : fills the thin pool with a new volume, except for two blocks. COUNTER is the counter's volume.
export LVM_SUPPRESS_FD_WARNINGS=1
device=$(lvs --noheadings -o lv_dm_path "$1/$2" | tr -d ' ')-tpool
# The table has the block size in sectors. The status has used and total blocks, `9/4096 120/24000`: metadata first, then data.
block=$(dmsetup table "$device" | cut -d ' ' -f 6) && [ "$block" -gt 0 ] || exit 1
left() {
    taken=$(dmsetup status "$device" | cut -d ' ' -f 6) || exit 1
    left=$((${taken#*/} - ${taken%/*}))
}
# A resync may have allocated megabytes ahead of the counter, which it would write to for minutes. So the volume begins as a snapshot of
# the counter's: a write to a shared block needs a new one.
lvcreate -q -y -s -kn -n "$3" "$1/$4" >/dev/null && sectors=$(blockdev --getsz "/dev/$1/$3") || exit 1
left
lvextend -q -L "+$((left * block))s" "$1/$3" >/dev/null || exit 1
at=$((sectors / block))
# The VMs keep writing, so never fill all the space that seems to be left at once.
while left && [ "$left" -gt 2 ]; do
    piece=$(((left + 1) / 2))
    dd if=/dev/zero of="/dev/$1/$3" bs="$((block * 512))" seek="$at" count="$piece" oflag=direct conv=notrunc status=none || exit 1
    at=$((at + piece))
done
exit 0
