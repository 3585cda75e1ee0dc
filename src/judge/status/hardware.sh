# shellcheck shell=sh
# What lies below the pair on this node, one thing on a line.
for array in /sys/block/md*/md; do
	! read -r missing 2>/dev/null <"$array/degraded" || { array=${array%/md} && echo "raid ${array##*/} $missing"; }
done
for result in /run/hapair/smart/*; do
	! read -r json 2>/dev/null <"$result" || printf 'smart %s\n' "$json"
done
for result in /var/lib/hapair/disks/*.silent; do
	! read -r json 2>/dev/null <"$result" || printf 'silent %s %s\n' "$result" "$json"
done
printf 'links'
for link in /sys/class/net/*; do printf ' %s' "${link##*/}"; done
echo
# See templates/kvm/hook.tera.
[ -s /var/lib/hapair/reserve ] || stat -f -c 'blocks %a %f %S' /var/lib
df -Pk / /boot /var/lib /var/log 2>/dev/null | {
	while read -r _ _ used free _ folder; do echo "space $used $free $folder"; done
}
