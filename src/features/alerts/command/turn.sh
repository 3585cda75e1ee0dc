# shellcheck shell=sh
# Gives the node $1 the turn to check and report, unless the other one has taken it less than $2 seconds ago. With `end`, gives it back.
mkdir -p /run/hapair
turn=/run/hapair/alerts-turn
exec 9>>$turn
flock 9
read -r holder since <$turn
read -r now _ </proc/uptime
now=${now%.*}
if [ "$2" = end ]; then
	[ "$holder" != "$1" ] || : >$turn
else
	[ "${holder:-$1}" = "$1" ] || [ $((now - since)) -ge "$2" ] || exit 1
	echo "$1 $now" >$turn
fi
