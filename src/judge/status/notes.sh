# shellcheck shell=sh
# What the VMs' agent, `hapair recover` and the backups have noted on this node: each file's name and first line.
for file in /run/hapair/forced-stop-* /run/hapair/backup-paused-* /var/lib/hapair/split-brain-* /var/lib/hapair/backup-* /var/lib/hapair/restore-*; do
	[ -r "$file" ] || continue
	read -r line <"$file"
	printf '%s %s\n' "${file##*/}" "$line"
done
# Since when each VM is to be backed up, and the time now.
[ -d /etc/hapair/backup/vms ] || exit 0
find /etc/hapair/backup/vms -type f -printf 'backup-since-%f %Ts\n'
date '+now %s'
