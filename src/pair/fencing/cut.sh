# cut.sh VICTIM FILE SECONDS LINK UNLINK OWN PEER WHAT... : runs on the victim's peer. LINK cuts WHAT to PEER and restores it
# after at most SECONDS; UNLINK restores it earlier. The script does not order the fencing: it waits until the cluster has
# switched VICTIM off by itself. FILE is the record of the attempt in /var/lib/hapair.
victim=$1 file=$2 seconds=$3 link=$4 unlink=$5 own=$6
shift 6
note() { printf '%s\n' "$1" >>"/var/lib/hapair/$file" && sync "/var/lib/hapair/$file"; }
last() {
	stonith_admin --history "$victim" --verbose --output-as=xml 2>/dev/null | grep '<fence_event ' | grep 'status="success"' |
		sed -n "/ target=\"$victim\"/s/.* completed=\"\([^\"]*\)\".*/\1/p" | sort | tail -n 1
}
before=$(last)
note ordered=yes || exit 1
read -r began _ </proc/uptime
began=${began%.*}
said=$(sh -c "$link" sh "$seconds" "$@" 2>&1) || {
	# There is no tool for it, or the administrator has set up filters: then only the ordered fencing is proved.
	note ordered=no
	note "cut-not=$(printf '%s' "${said:-tc can not cut it}" | tr '\n' ' ')"
	exit 0
}
while :; do
	read -r now _ </proc/uptime
	took=$((${now%.*} - began)) after=$(last)
	[ -z "$after" ] || [ "$after" = "$before" ] || break
	if [ "$took" -ge "$seconds" ]; then
		sh -c "$unlink" sh "$own" >/dev/null
		note ordered=no
		echo "the cluster link was cut for $seconds s, but the cluster did not switch $victim off; its fencing devices reported:" >&2
		stonith_admin --history "$victim" --verbose 2>/dev/null | tail -n 3 >&2
		grep -hE 'stonith-ng|fenced' /var/log/pacemaker/pacemaker.log 2>/dev/null | grep -iE 'error|warning' | tail -n 4 >&2
		exit 1
	fi
	sleep 1
done
# This comes first, because the victim boots again and must find its peer.
sh -c "$unlink" sh "$own" >/dev/null
note "seconds=$took"
note "device-seconds=$(device_time "$victim" "$began")"
require_power "$victim" "$began" || exit 1
exit 0
