# shellcheck shell=sh
# The configuration on this node: "node NAME", "layout NAME" and "hypervisor NAME", as far as they are known. Then "revision NAME" for
# each revision, oldest first. The line after a name is its file: with $1 = all for each of them, otherwise for the last one.
if [ -r /var/lib/hapair/record ]; then
	while IFS='=' read -r key value; do
		case $key in node | layout | hypervisor) echo "$key $value" ;; esac
	done </var/lib/hapair/record
else
	# A pair that was built with the script of `plan --format sh` has no record. Nor has one that was undone, but its file system stays.
	layout=
	if grep -qs hapair /etc/corosync/corosync.conf; then
		layout=drbd-per-vm
		[ ! -e /etc/ocfs2/cluster.conf ] || layout=ocfs2
	fi
	for file in /var/lib/hapair/ocfs2-*.made; do [ ! -e "$file" ] || layout=ocfs2; done
	if grep -qsxF DISTRIB_RELEASE=7.10 /etc/lsb-release; then
		printf 'layout ocfs2\nhypervisor xen\n'
	elif [ -n "$layout" ]; then
		echo "layout $layout"
		if [ -e /usr/sbin/xl ]; then echo "hypervisor xen"; else echo "hypervisor kvm"; fi
	fi
fi
last=
for file in /etc/hapair/config/[0-9]*.json; do
	[ -e "$file" ] || continue
	last=$file name=${file##*/}
	printf '\nrevision %s\n' "${name%.json}"
	[ "$1" != all ] || cat "$file"
done
[ "$1" = all ] || [ -z "$last" ] || cat "$last"
