#!/bin/sh
# What a node is doing, as "KEY VALUE" lines, with few processes: each one takes time from the pair that is being watched.
read -r boot_id </proc/sys/kernel/random/boot_id
echo "boot $boot_id"
[ ! -e /proc/drbd ] || while read -r minor connection roles disks _; do
    case $connection in cs:Unconfigured) ;; cs:*) echo "drbd ${minor%:} $connection $roles $disks" ;; esac
done </proc/drbd
for vm in vm01 vm02 vm03 vm04; do
    [ ! -e /etc/drbd.d/vm-$vm.res ] || while read -r key _ _ minor; do
        [ "$key" != device ] || { echo "minor $vm ${minor%;}" && break; }
    done </etc/drbd.d/vm-$vm.res
    pid=
    read -r pid 2>/dev/null </run/libvirt/qemu/$vm.pid
    [ -z "$pid" ] || [ ! -d "/proc/$pid" ] || while read -r line; do
        case $line in '<uuid>'*) echo "qemu $vm $line" && break ;; esac
    done </run/libvirt/qemu/$vm.xml
done
for file in /run/hapair/no-vote /run/hapair/without-witness /var/lib/hapair/last-node; do
    [ ! -e $file ] || echo "note ${file##*/}"
done
[ ! -e /etc/corosync/qdevice/net/hapair ] || echo "witness $(corosync-qdevice-tool -s 2>/dev/null | grep -c Connected)"
read -r now _ </proc/uptime
! read -r lease 2>/dev/null </run/hapair/lease || [ "$lease" -gt "${now%.*}" ] || echo "note no-lease"
# systemd has this link while a unit is starting, running or stopping.
if [ -L /run/systemd/units/invocation:pacemaker.service ]; then
    echo "pacemaker yes"
    cib=$(cibadmin -Q 2>/dev/null) || exit 0
    read -r me </proc/sys/kernel/hostname
    case $cib in *" dc-uuid=\"${me#node}\""*) echo "controller $(timeout 10 crmadmin -q -S "$me" 2>&1)" ;; esac
    echo "$cib"
fi
