# $1 claim|seize|renew|release, $2 owner, $3 who, $4 seconds after which an owner counts as dead; with claim: $5 the text of the record,
# written if there is none; $6 what the run is doing.
# Exit code 7: another run has the lock or, with renew, it is no longer ours; then "AGE WHO" is printed.
kept=/var/lib/hapair
umask 077
mkdir -p $kept || exit 1
# Only one of these scripts runs at a time, so that nothing changes between reading the lock and writing it.
exec 9>$kept/lock.guard || exit 1
flock -w 20 9 || { echo "another run has kept $kept/lock.guard locked for 20 s" >&2; exit 1; }
read -r boot </proc/sys/kernel/random/boot_id
read -r uptime _ </proc/uptime
uptime=${uptime%.*}
owner= who= there= seen=
if [ -r $kept/lock ]; then
	while IFS='=' read -r key value; do
		case $key in owner) owner=$value ;; who) who=$value ;; boot) there=$value ;; uptime) seen=$value ;; esac
	done <$kept/lock
fi
age=$uptime
[ "$there" = "$boot" ] && age=$((uptime - ${seen:-0}))
if [ "$1" = release ]; then
	[ "$owner" != "$2" ] || rm -f $kept/lock
	exit 0
fi
if [ "$owner" != "$2" ] && [ "$1" != seize ]; then
	# A run that lost its lock while it was asleep must not take it back, even if the run that took it has released it since.
	if [ "$1" = renew ] || { [ -n "$owner" ] && [ "$age" -lt "$4" ]; }; then
		printf '%s %s\n' "$age" "$who"
		exit 7
	fi
fi
# Sync: after a power cut of this node, the run that is waiting for it must find its lock again.
printf 'owner=%s\nwho=%s\nboot=%s\nuptime=%s\ndoing=%s\n' "$2" "$3" "$boot" "$uptime" "$6" >$kept/lock.new && sync $kept/lock.new &&
	mv -f $kept/lock.new $kept/lock && sync $kept || exit 1
if [ "$1" = claim ] && [ ! -e $kept/record ]; then
	printf '%s' "$5" >$kept/record.new && sync $kept/record.new && mv $kept/record.new $kept/record && sync $kept || exit 1
fi
exit 0
