# Who owns a device according to LVM, and what the volume groups hold: $1 device, $2 its volume group. Lines "key=value".
real=${1:+$(readlink -f "$1" 2>/dev/null)}
uuid=
[ -r "/sys/block/${real#/dev/}/dm/uuid" ] && read -r uuid <"/sys/block/${real#/dev/}/dm/uuid"
case $uuid in LVM-*) echo logical=yes ;; esac
# LVM sees an encrypted device through the mapping that unlocks it.
for holder in "/sys/class/block/${real#/dev/}"/holders/dm-*; do
	[ -r "$holder/dm/uuid" ] && read -r uuid <"$holder/dm/uuid"
	case $uuid in CRYPT-LUKS2-*) echo encrypted=yes && real=/dev/${holder##*/} && break ;; esac
done
command -v lvs >/dev/null 2>&1 || exit 0
echo installed=yes
# Otherwise LVM complains about every file descriptor that the caller has left open.
export LVM_SUPPRESS_FD_WARNINGS=1
# Without a device, only the volumes are asked for.
disks=${1:+$(pvs --noheadings --separator '|' -o pv_name,vg_name,vg_tags 2>/dev/null)}
while IFS='|' read -r disk group tags; do
	disk=${disk##* }
	[ -n "$disk" ] || continue
	[ "$disk" = "$real" ] || disk=$(readlink -f "$disk")
	if [ "$disk" = "$real" ]; then printf 'here=%s|%s\n' "$group" "$tags"
	elif [ "$group" = "$2" ]; then printf 'elsewhere=%s\n' "$disk"; fi
done <<END
$disks
END
case $1$disks in
"" | *"|hapair"*)
	lvs --noheadings --units b --nosuffix --separator '|' -o lv_name,lv_size,lv_attr,lv_tags,data_percent,metadata_percent,vg_name 2>/dev/null |
		while read -r volume; do printf 'volume=%s\n' "$volume"; done
	;;
esac
exit 0
