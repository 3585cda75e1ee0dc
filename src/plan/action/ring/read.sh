# Prints "running" if Corosync runs, its configuration, and the number of resources if there is a CIB. For a running ring the live
# configuration counts, not what the file says by now.
if pidof corosync >/dev/null 2>&1; then
    echo running
    corosync-cmapctl totem.cluster_name nodelist. totem.token quorum.device.net.host 2>/dev/null
else
    cat /etc/corosync/corosync.conf 2>/dev/null
fi
cib=/var/lib/pacemaker/cib/cib.xml
[ ! -e "$cib" ] || grep -c '<primitive' "$cib"
exit 0
