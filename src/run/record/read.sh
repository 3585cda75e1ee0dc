# $1 resource. A node's record, one fact per line. Uses shell builtins only, except for one grep.
for file in record lock; do
	[ -r "/var/lib/hapair/$file" ] || continue
	while IFS= read -r line; do printf '%s %s\n' $file "$line"; done <"/var/lib/hapair/$file"
done
for name in drbd.made drbd.peer ocfs2.made; do
	file=/var/lib/hapair/${name%.*}-$1.${name#*.}
	[ -r "$file" ] && IFS= read -r line <"$file" && printf '%s %s\n' $name "$line"
done
# Commands of an earlier run that are still running although the run has ended. The pattern must not match this script itself.
for file in $(grep -sla 'hapair-orde[r]' /proc/[0-9]*/cmdline); do
	file=${file#/proc/}
	printf 'order %s\n' "${file%/cmdline}"
done
# A restore goes on without a lock.
for file in /var/lib/hapair/restore-*; do
	[ ! -L "/run/systemd/units/invocation:hapair-backup-job-${file#*/restore-}.service" ] || printf 'restoring %s\n' "${file#*/restore-}"
done
for file in /var/lib/hapair/importing-*; do [ ! -e "$file" ] || printf 'importing %s\n' "${file#*/importing-}"; done
for file in /var/lib/hapair/unfinished-*; do
	[ -r "$file" ] && IFS= read -r line <"$file" && printf 'unfinished %s %s\n' "${file##*/}" "$line"
done
for file in /var/lib/hapair/missed/*.sh; do [ ! -e "$file" ] || { echo missed && break; }; done
if [ -e /var/lib/hapair/record ] && [ -e /etc/corosync/corosync.conf ]; then
	release=
	[ ! -r /var/lib/hapair/installed-by ] || read -r release </var/lib/hapair/installed-by
	printf 'release %s\n' "${release:-unknown}"
fi
[ ! -e /etc/hapair-lab ] || echo lab
read -r boot </proc/sys/kernel/random/boot_id && printf 'boot %s\n' "$boot"
read -r uptime _ </proc/uptime && printf 'uptime %s\n' "${uptime%.*}"
exit 0
