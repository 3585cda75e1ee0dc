# shellcheck shell=sh
# device_time VICTIM SINCE: whole seconds that the devices took to switch VICTIM off after that uptime; nothing if the journal does not say.
# The cluster reports success only when it has also noticed the loss, which is much later.
device_time() {
	journalctl -q -b -o short-monotonic -t pacemaker-fenced -n 200 _UID=0 2>/dev/null | awk -v target="targeting $1 " -v since="$2" '
		{ time = $0; sub(/^\[ */, "", time); sub(/\].*/, "", time); time += 0 }
		time < since || !index($0 " ", target) { next }
		# A second request is for the next level, or for another attempt.
		/Requesting that .* perform / && began { began = 0; exit }
		/Requesting that .* perform / && !began { began = time }
		/Delaying / { began = 0; exit }
		/ using .* returned 0/ { ended = time }
		END { if (began && ended) print int(ended - began) + 1 }'
}

# require_power VICTIM SINCE: an agent reports success even if the power has not come back, and the proof would wait for a node that is off.
require_power() {
	journalctl -q -b -o short-monotonic -t pacemaker-fenced -n 200 _UID=0 2>/dev/null |
		awk -F '[][]' -v since="$2" '$2 + 0 >= since && /Timed out waiting to power ON/ { exit 1 }' && return
	echo "$1 was switched off, but its fencing device has not switched it on again: switch it on, and check the rights of the device's user" >&2
	return 1
}
