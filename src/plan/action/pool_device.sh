# shellcheck shell=sh disable=SC2154
# Comes after drbd_metadata/make.sh: $7 volume group. `making` is recorded first, so that a label without a group is known to be ours.
export LVM_SUPPRESS_FD_WARNINGS=1
note making "$(printf '%s\n' "$now" | sed -n 's/^identity=//p')" || exit 1
# A node that has a disk key encrypts every new device.
[ ! -e /etc/hapair/disk-key.jwe ] || device=$(hapair-crypt format "$device") || exit 1
pvcreate -q -ff -y "$device" && vgextend -q "$7" "$device" || exit 1
spend && rm -f "$records/drbd-$resource.making"
