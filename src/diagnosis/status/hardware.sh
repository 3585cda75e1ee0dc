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
for card in /sys/class/net/*/lower_*; do
	read -r state 2>/dev/null <"$card/bonding_slave/mii_status" || continue
	bond=${card%/*} partner=32
	# With LACP a cable counts only if the switch sends over it, which is the sixth bit of its state.
	! grep -qs 802.3ad "$bond/bonding/mode" || read -r partner <"$card/bonding_slave/ad_partner_oper_port_state"
	case $state in up | 'going back') [ $((partner & 32)) = 0 ] && state=down || state=up ;; *) state=down ;; esac
	echo "member ${bond##*/} ${card##*/lower_} $state"
done
# See templates/kvm/hook.tera.
[ -s /var/lib/hapair/reserve ] || stat -f -c 'blocks %a %f %S' /var/lib
df -Pk / /boot /var/lib /var/log 2>/dev/null | {
	while read -r _ _ used free _ folder; do echo "space $used $free $folder"; done
}
