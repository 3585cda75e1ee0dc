# Comes after drbd_metadata/make.sh: $7 volume group, $8 its tag. `making` is recorded before LVM writes and removed at the end:
# what is left in between holds no VM's data, and is recreated from scratch.
export LVM_SUPPRESS_FD_WARNINGS=1
note making "$(printf '%s\n' "$now" | sed -n 's/^identity=//p')" || exit 1
if vgs "$7" >/dev/null 2>&1; then
	volumes=$(lvs --noheadings -o lv_name "$7") || exit 1
	case $volumes in *vm-*) echo "the volume group $7 contains disks of VMs but no pool: nothing was written" >&2; exit 1 ;; esac
	vgremove -q -ff -y "$7" || exit 1
fi
# A node that has a disk key encrypts every new device.
[ ! -e /etc/hapair/disk-key.jwe ] || device=$(hapair-crypt format "$device") || exit 1
pvcreate -q -ff -y "$device" && vgcreate -q --addtag "$8" "$7" "$device" || exit 1
# A pool's metadata can address about 265 million chunks (15.8 TiB at 64 KiB), and the chunk size is final: leave room to double the pool.
# DRBD discards at most 1 MiB at a time during a resync.
size=$(blockdev --getsize64 "$device") || exit 1
chunk=64
while [ $chunk -lt 1024 ] && [ $((size / 1024 / chunk)) -gt 130000000 ]; do chunk=$((chunk * 2)); done
# One percent stays free, in case the metadata has to grow.
lvcreate -q -y --type thin-pool -n pool -l 99%FREE --chunksize "${chunk}k" --zero y --discards passdown "$7" || exit 1
# hapair-drbd.service does this at boot, but a node that has booted with a blank disk did not have the module then.
echo 0 >/sys/module/dm_thin_pool/parameters/no_space_timeout
sync
spend && rm -f "$records/drbd-$resource.making"
