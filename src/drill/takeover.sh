# shellcheck shell=sh
# On the survivor: when each stage of a takeover ended, by its journal. $1: how many seconds to look back.
# Prints "STAGE SECONDS NAME" in order, with the seconds since this node's boot; the last line is "now SECONDS".
journalctl -q -b --since "-$1 s" -o short-monotonic -t corosync -t pacemaker-controld -t kernel \
	_UID=0 "_UID=$(id -u hacluster 2>/dev/null)" + _TRANSPORT=kernel | awk '
	{ time = $0; sub(/^\[ */, "", time); sub(/\].*/, "", time) }
	/A new membership .* Members .*left:/ { print "lost", time }
	/Peer .* was terminated / { print "fenced", time }
	/role\( Secondary -> Primary \)/ { print "promoted", time }
	/susp\( 1 -> 0 \)/ { print "writing", time }
	match($0, /Result of start operation for [^ ]* on [^ ]*: (ok|OK)/) { split(substr($0, RSTART), word); print "started", time, word[6] }'
read -r now _ </proc/uptime
echo "now $now"
