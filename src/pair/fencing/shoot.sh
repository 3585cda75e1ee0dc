# $1 victim, $2 record of the attempt in /var/lib/hapair. Runs on the victim's peer, and returns when the cluster reports that
# the victim was switched off. The order is recorded on disk first: if this node goes down instead, the record shows why.
note() { printf '%s\n' "$1" >>"/var/lib/hapair/$2" && sync "/var/lib/hapair/$2"; }
note ordered=yes "$2" || exit 1
read -r began _ </proc/uptime
# The timeout is twice the cluster's own: an emulated machine takes two minutes for an order. The device's delay is disabled,
# because it is only for two nodes that try to fence each other.
stonith_admin --reboot "$1" --delay=-1 --timeout 240 || {
	code=$?
	note ordered=no "$2"
	echo "the cluster could not switch $1 off; its fencing devices reported:" >&2
	stonith_admin --history "$1" --verbose 2>/dev/null | tail -n 3 >&2
	grep -hE 'stonith-ng|fenced' /var/log/pacemaker/pacemaker.log 2>/dev/null | grep -iE 'error|warning' | tail -n 4 >&2
	exit "$code"
}
read -r ended _ </proc/uptime
note "seconds=$((${ended%.*} - ${began%.*}))" "$2"
note "device-seconds=$(device_time "$1" "$began")" "$2"
require_power "$1" "$began"
