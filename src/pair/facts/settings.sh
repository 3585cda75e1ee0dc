# shellcheck shell=sh
# Settings of the host that can disturb running guests, one word a line.
if [ -x /usr/bin/unattended-upgrade ]; then
	settings=$(apt-config dump Unattended-Upgrade)
	case $settings in *'Package-Blacklist:: "'*corosync*) ;; *) echo upgrades-cluster ;; esac
	case $(apt-config shell reboot Unattended-Upgrade::Automatic-Reboot/b) in *true*) echo reboots ;; esac
fi
if [ -x /usr/local/sbin/hapair-policy-rc.d ] && [ "$(readlink -f /usr/sbin/policy-rc.d)" != /usr/local/sbin/hapair-policy-rc.d ]; then
	/usr/sbin/policy-rc.d corosync restart >/dev/null 2>&1
	[ $? -eq 101 ] || echo restarts-cluster
fi
if filter=$(lvmconfig devices/global_filter 2>/dev/null); then
	# Many filters accept a few devices and end by rejecting all others.
	case $filter in *drbd* | *'"r'?'.*'?'"'*) ;; *) echo scans-drbd ;; esac
fi
for host in /sys/class/scsi_host/*/proc_name; do
	read -r driver 2>/dev/null <"$host" || continue
	case $driver in aacraid | arcmsr | hpsa | megaraid_sas | mpi3mr | smartpqi) echo raid-controller ;; esac
done
exit 0
