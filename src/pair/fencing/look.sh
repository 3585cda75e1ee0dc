# What this node has recorded about fencing, one fact per line; builtins only, except for the clock and the witness.
read -r boot </proc/sys/kernel/random/boot_id && printf 'boot %s\n' "$boot"
read -r uptime _ </proc/uptime && printf 'uptime %s\n' "${uptime%.*}"
read -r machine 2>/dev/null </etc/machine-id && printf 'machine %s\n' "$machine"
printf 'now %s\n' "$(date -u +%Y-%m-%dT%H:%M:%SZ)"
if [ -e /run/hapair/no-vote ] && grep -qs 'model: net' /etc/corosync/corosync.conf; then echo 'witness unasked'; fi
if [ -r /var/lib/hapair/record ]; then
	while IFS='=' read -r key value; do [ "$key" = install ] && printf 'install %s\n' "$value"; done </var/lib/hapair/record
fi
for file in /var/lib/hapair/fencing-*.trying /var/lib/hapair/fencing-*.proved /var/lib/hapair/fencing.skipped; do
	[ -r "$file" ] || continue
	while IFS= read -r line; do printf '%s %s\n' "${file##*/}" "$line"; done <"$file"
done
exit 0
