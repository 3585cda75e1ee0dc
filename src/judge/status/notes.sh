# shellcheck shell=sh
# What the VMs' agent, the backups and unfinished commands have noted on this node: each file's name and first line.
for file in /run/hapair/forced-stop-* /run/hapair/backup-paused-* /run/hapair/hung-* /run/hapair/metrics /var/lib/hapair/crashed-* \
	/var/lib/hapair/split-brain-* /var/lib/hapair/backup-* /var/lib/hapair/restore-* /var/lib/hapair/turn-* /var/lib/hapair/replacing-* \
	/var/lib/hapair/copies-*; do
	[ -r "$file" ] || continue
	read -r line <"$file"
	printf '%s %s\n' "${file##*/}" "$line"
done
# The last revision of the configuration.
for file in /etc/hapair/config/[0-9]*.json; do :; done
[ ! -e "$file" ] || echo "revision ${file##*/}"
# The jobs of backups and restores that run.
for file in /run/systemd/units/invocation:hapair-backup-job-*.service; do
	[ ! -L "$file" ] || { file=${file%.service} && echo "job-${file##*:hapair-backup-job-} runs"; }
done
[ ! -x /usr/local/sbin/hapair-prove-move ] || { printf 'move-proof ' && /usr/local/sbin/hapair-prove-move state; }
date '+now %s'
# Since when each VM is to be backed up, and since when these repositories are used.
[ -d /etc/hapair/backup/vms ] || exit 0
find /etc/hapair/backup -type f '(' -path '*/vms/*' -printf 'backup-since-%f %Ts\n' -o -name settings -printf 'backup-connected %Ts\n' ')'
