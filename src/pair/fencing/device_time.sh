# shellcheck shell=sh
# device_time VICTIM SINCE: whole seconds that the devices took to switch VICTIM off after that uptime; nothing if the journal does not say.
# The cluster reports success only when it has also noticed the loss, which is much later.
device_time() {
	journalctl -q -b -o short-monotonic -t pacemaker-fenced -n 200 _UID=0 2>/dev/null | awk -v target="targeting $1 " -v since="$2" '
		{ time = $0; sub(/^\[ */, "", time); sub(/\].*/, "", time); time += 0 }
		time < since || !index($0 " ", target) { next }
		/Requesting that .* perform / && !began { began = time }
		/Delaying / { began = 0; exit }
		/ using .* returned 0/ { ended = time }
		END { if (began && ended) print int(ended - began) + 1 }'
}
