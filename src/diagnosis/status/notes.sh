# shellcheck shell=sh
# What the VMs' agent, the backups and unfinished commands have noted on this node: each file's name and first line.
for file in /run/hapair/forced-stop-* /run/hapair/backup-paused-* /run/hapair/hung-* /run/hapair/metrics /var/lib/hapair/crashed-* \
	/var/lib/hapair/split-brain-* /var/lib/hapair/backup-* /var/lib/hapair/restore-* /var/lib/hapair/turn-* /var/lib/hapair/replacing-* \
	/var/lib/hapair/copies-* /var/lib/hapair/has-agent-* /run/hapair/agent-silent-* /run/hapair/bmc-certificate-* \
	/var/lib/hapair/vm-id-* /var/lib/hapair/unfinished-* /var/lib/hapair/rollback-* /run/hapair/snapshot-missed-* \
	/run/hapair/lease /run/hapair/no-vote /run/hapair/without-witness /var/lib/hapair/last-node /run/hapair-audit-end; do
	[ -r "$file" ] || continue
	read -r line <"$file"
	printf '%s %s\n' "${file##*/}" "$line"
done
[ ! -r /var/lib/hapair/record ] || while IFS='=' read -r key value; do [ "$key" != single ] || echo "single $value"; done </var/lib/hapair/record
# What hapair-updates has found, without the packages that have been upgraded since.
updates=/run/hapair/security-updates
if [ -s $updates ]; then
	echo "security-updates $(dpkg-query -W -f '${Package}=${Version}\n' | grep -Fxf $updates | cut -d = -f 1 | tr '\n' ' ')"
	! grep -qx stale $updates || echo "security-updates-stale yes"
fi
# The pools and their volumes. Without a flush, because that would wait for a pool that is full.
for pool in /dev/hapair*/; do :; done
[ ! -d "$pool" ] || dmsetup status --noflush 2>/dev/null | sed -n 's/^hapair[-_]/device-&/p'
# The last revision of the configuration.
for file in /etc/hapair/config/[0-9]*.json; do :; done
[ ! -e "$file" ] || echo "revision ${file##*/}"
# The jobs of backups and restores that run.
for file in /run/systemd/units/invocation:hapair-backup-job-*.service; do
	[ -L "$file" ] || continue
	vm=${file##*:hapair-backup-job-}
	vm=${vm%.service}
	echo "job-$vm runs"
	for part in who progress; do ! read -r line 2>/dev/null <"/run/hapair-backup/$vm/$part" || printf '%s %s\n' "$part-of-$vm" "$line"; done
done
[ ! -L /run/systemd/units/invocation:hapair-quorum.service ] || echo "quorum-service runs"
# The run that has locked this node.
[ ! -r /var/lib/hapair/lock ] || while IFS='=' read -r key value; do printf '%s %s\n' "lock-$key" "$value"; done </var/lib/hapair/lock
read -r line </proc/sys/kernel/random/boot_id && echo "boot $line"
read -r line </proc/uptime && echo "uptime ${line%%.*}"
find /run/libvirt/qemu -maxdepth 1 -name '*.pid' -printf 'qemu-%f %Ts\n' 2>/dev/null
if [ -e /etc/hapair/web/started ]; then
	openssl x509 -noout -enddate -dateopt iso_8601 -in /etc/hapair/web/certificate.pem | sed 's/.*=/certificate-expires /'
	for unit in broker web nginx; do systemctl -q is-active hapair-$unit || echo "web-down hapair-$unit"; done
fi
[ ! -x /usr/local/sbin/hapair-link ] || { printf 'link-encryption ' && /usr/local/sbin/hapair-link state; }
[ ! -x /usr/local/sbin/hapair-prove-move ] || { printf 'move-proof ' && /usr/local/sbin/hapair-prove-move state; }
date '+now %s%noffset %z'
# Since when each VM is to be backed up, and since when these repositories are used.
[ -d /etc/hapair/backup/vms ] || exit 0
find /etc/hapair/backup -type f '(' -path '*/vms/*' -printf 'backup-since-%f %Ts\n' -o -name settings -printf 'backup-connected %Ts\n' ')'
