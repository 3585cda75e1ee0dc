# shellcheck shell=sh
# How the installer has left a machine, one fact a line. sources.sh and watchdog_drivers.sh come before this.
! sources_are_unfit || echo sources
[ ! -e /etc/systemd/system/multi-user.target.wants/networking.service ] || echo ifupdown
if [ -d /run/systemd/system ]; then
	client=
	for unit in chrony ntpsec openntpd systemd-timesyncd; do [ ! -L /run/systemd/units/invocation:$unit.service ] || client=yes; done
	[ -n "$client" ] || echo no-ntp
	if [ -e /etc/systemd/system/display-manager.service ] || [ -d /proc/acpi/button/lid ]; then
		[ -L /etc/systemd/system/sleep.target ] || echo sleeps
	fi
fi
# The rest takes time, and is of no use on a node that has its mirrors.
! grep -qs ' cs:' /proc/drbd || exit 0
[ -c /dev/watchdog ] || watchdog_drivers | sed 's/^/watchdog /'
grep -hs '^nameserver' /etc/resolv.conf /run/systemd/resolve/resolv.conf
LVM_SUPPRESS_FD_WARNINGS=1 vgs --noheadings --units b --nosuffix -o vg_name,vg_free 2>/dev/null | sed 's/^ */group /'
case $(lvmconfig devices/scan_lvs 2>/dev/null) in *=1) echo scans-volumes ;; esac
exit 0
