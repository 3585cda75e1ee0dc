# What runs here and what is already configured: "KEY<tab>VALUE" lines, and "FILE:LINE" for configurations.
# Linux 2.6.22 and later. It changes nothing.
say() { printf '%s\t%s\n' "$1" "$2"; }

# Running programs, by the kernel's name for them (15 characters). Before Linux 2.6.33 only `stat` has it. One `cat` for all of them: the
# shell reads a file byte by byte.
names=$(cat /proc/[0-9]*/comm 2>/dev/null)
[ -n "$names" ] || names=$(cat /proc/[0-9]*/stat 2>/dev/null | sed 's/^[0-9]* (\(.*\)).*/\1/')
set -f
IFS='
'
for comm in $names; do
	case $comm in
	corosync | pacemakerd | heartbeat | crmd | sbd | xenstored | oxenstored | xend | libvirtd | virtqemud | drbd-reactor | \
		ntpd | chronyd | systemd-timesyn | openntpd | firewalld | ufw | apt | apt-get | aptitude | dpkg | unattended-upgr | \
		NetworkManager | systemd-network | multipathd)
		say runs "$comm"
		;;
	esac
done
unset IFS
set +f

# What is configured, and where OCFS2 is mounted, as "FILE:LINE". The shell itself would read these files byte by byte.
grep -EHs '^[[:space:]]*(resource|device|disk "?/dev/hapair|cluster_name:|name|ring[01]_addr:|bindnetaddr:|node|cluster:|heartbeat:)|^[^ ]+ [^ ]+ ocfs2 ' \
	/etc/drbd.conf /etc/drbd.d/*.res /etc/corosync/corosync.conf /etc/ha.d/ha.cf /etc/ocfs2/cluster.conf /proc/mounts

# The number of resources in the CIB.
grep -Hcs '<primitive ' /var/lib/pacemaker/cib/cib.xml /var/lib/heartbeat/crm/cib.xml

# Where sshd listens. It takes long to report that itself, so it is asked only if a setting may differ from the default. If it can't
# (because it is old, or started by a socket), the kernel shows whether the default port is in use.
listens=$(grep -ihsE '^[[:space:]]*(port|listenaddress|include)' /etc/ssh/sshd_config /etc/ssh/sshd_config.d/*.conf)
[ "$listens" = 'Include /etc/ssh/sshd_config.d/*.conf' ] || listens=$(PATH=$PATH:/usr/sbin:/sbin sshd -T 2>/dev/null)
case $listens in
Include*) say sshd '*:22' ;;
*listenaddress*) printf '%s\n' "$listens" | while read -r word value _; do [ "$word" = listenaddress ] && say sshd "$value"; done ;;
*) grep -qs '^ *[0-9]*: [0-9A-F]*:0016 [0-9A-F]*:0000 0A ' /proc/net/tcp /proc/net/tcp6 && say sshd '*:22' ;;
esac

# The hypervisor.
if [ -e /proc/xen/capabilities ]; then
	read -r caps </proc/xen/capabilities
	case $caps in
	*control_d*)
		if command -v xl >/dev/null 2>&1; then tool=xl; else tool=xm; fi
		$tool info 2>/dev/null | sed 's/^/xen	/'
		;;
	esac
fi
exit 0
