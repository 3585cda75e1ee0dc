#!/bin/sh
# image.sh ROOTFS-TAR FAKE-PROGRAMS DAEMONS SIMULATOR: makes the current folder the root of a simulated machine.
set -eu
tar --exclude='./dev/*' --no-same-owner -xf "$1"
mkdir -p simulator usr/lib/daemons usr/lib/real etc/drbd.d etc/corosync/qdevice/net etc/corosync/qnetd/nssdb etc/lvm etc/network var/lib/pacemaker/cib
# hapair and the simulator are built for this machine's C library, which may be newer.
for library in $(ldd "$4" | grep -o '/[^ ]*'); do
	for file in "$library" "${library%/*}/libm.so.6"; do
		[ ! -e "$file" ] || cp -L --remove-destination "$file" "usr/lib/$(uname -m)-linux-gnu/"
	done
done
compile() { cc -O2 -Wall -Wextra -U_FORTIFY_SOURCE "$@"; }
compile -shared -fPIC -o usr/lib/simulator.so sources/preload.c
compile -shared -fPIC -o usr/lib/resident.so sources/resident.c
# A case starts these thousands of times, and a static program starts fastest.
for program in enter fake; do compile -static -o usr/lib/$program sources/$program.c; done
echo /usr/lib/simulator.so >etc/ld.so.preload
install sources/restic-cheap-key usr/lib/
printf '#!/bin/sh\nexec /usr/lib/restic-cheap-key /usr/bin/restic "$@"\n' | install /dev/stdin usr/sbin/restic
rm -r sources

replace() { # replace PROGRAM TARGET
	for file in "usr/bin/$1" "usr/sbin/$1"; do
		[ ! -e "$file" ] || mv "$file" usr/lib/real/
		ln -sf "$2" "$file"
	done
}
for program in $2; do replace "$program" /usr/lib/fake; done
for program in $3; do replace "$program" /simulator/simulator; done
# SBD is both a tool and a daemon.
ln -s /simulator/simulator usr/lib/daemons/sbd
ln -s /simulator/hapair usr/bin/hapair
# Nothing is lost in a simulated power cut, and `sync` would wait for this machine's disks. No demo guest's initramfs is ever booted.
for program in sync busybox cpio; do ln -sf true usr/bin/$program; done
# The web page is installed, but nothing listens on its port.
printf '#!/bin/sh\nwhile sleep 3600; do :; done\n' | install -m 755 /dev/stdin usr/sbin/nginx
echo kernel >boot/vmlinuz-6.1.0
# Only root exists in the machines' namespace, so NUT's group and the web page's user are other names for it. `stat` is told that
# when NUT is installed.
echo nut:x:0: >>etc/group
echo hapair-web:x:0: >>etc/group
echo hapair-web:x:0:0::/nonexistent:/usr/sbin/nologin >>etc/passwd
install -m 755 /dev/stdin usr/lib/real/stat-with-nut <<'END'
#!/bin/sh
case "$1 $2" in '-c '*%G*) ;; *) exec /usr/bin/stat "$@" ;; esac
format=$2 code=0
shift 2
for file; do
	case $file in
	--) ;;
	/etc/nut/ups*) /usr/bin/stat -c "${format%%%G*}nut${format#*%G}" -- "$file" || code=1 ;;
	*) /usr/bin/stat -c "$format" -- "$file" || code=1 ;;
	esac
done
exit $code
END
echo '# LVM' >etc/lvm/lvmlocal.conf
echo 'Include /etc/ssh/sshd_config.d/*.conf' >etc/ssh/sshd_config
echo 'the certificate of the witness' >etc/corosync/qnetd/nssdb/qnetd-cacert.crt
rm -f etc/apt/sources.list.d/*
echo 'deb http://mirror.example/debian bookworm main' >etc/apt/sources.list
: >etc/resolv.conf

# Debian's units, as far as their order and their dependencies go.
rm -rf usr/lib/systemd/system etc/systemd/system
mkdir -p usr/lib/systemd/system etc/systemd/system/multi-user.target.wants
while read -r unit settings; do
	echo "$settings" | tr ' ' '\n' >"usr/lib/systemd/system/$unit"
done <<END
corosync.service After=network-online.target Requires=network-online.target WantedBy=multi-user.target
pacemaker.service After=corosync.service Requires=corosync.service WantedBy=multi-user.target
corosync-qdevice.service After=corosync.service Requires=corosync.service WantedBy=multi-user.target
corosync-qnetd.service WantedBy=multi-user.target
sbd.service Before=pacemaker.service PartOf=corosync.service RequiredBy=corosync.service
libvirtd.service WantedBy=multi-user.target
libvirtd.socket Wants=libvirtd.service WantedBy=multi-user.target
libvirt-guests.service WantedBy=multi-user.target
drbd.service WantedBy=multi-user.target
ssh.service WantedBy=multi-user.target
systemd-timesyncd.service WantedBy=multi-user.target
nut.target WantedBy=multi-user.target
nut-server.service PartOf=nut.target WantedBy=nut.target
nut-driver-enumerator.service
nut-monitor.service
virtlogd.service
virt-guest-shutdown.target
network-online.target
multi-user.target Wants=timers.target
timers.target
END
for unit in ssh systemd-timesyncd; do ln -s /usr/lib/systemd/system/$unit.service etc/systemd/system/multi-user.target.wants/; done
