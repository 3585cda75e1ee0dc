# shellcheck shell=sh
# Id, UUID and machine type of the VMs, as "FILE:TEXT": from hapair's records, and from the guests that run here. It does not ask libvirt,
# which may hang, and does not touch the shared mount. Then the cluster's resources, as "cib:ID".
grep -HsE '^(uuid|machine-version|screen|generation|host_uuid *)=' /var/lib/hapair/identity-*.conf /etc/libvirt/libvirtd.conf
grep -Hs . /var/lib/hapair/vm-id-*
grep -HsoE "<uuid>[^<]*|machine='pc-[^']*" /run/libvirt/qemu/*.xml
grep -so '<primitive id="[^"]*' /var/lib/pacemaker/cib/cib.xml | sed 's/.*"/cib:/'
if [ -e /proc/xen/capabilities ]; then
	xl list -v 2>/dev/null | while read -r name _ _ _ _ _ uuid _; do printf 'xl/%s:uuid=%s\n' "$name" "$uuid"; done
fi
exit 0
