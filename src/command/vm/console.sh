# Connects the terminal to the serial console of the guest $2 under the hypervisor $1. Exit code 75: that run of the guest has ended here.
hypervisor=$1 guest=$2
libvirt() { LC_ALL=C virsh -q -c qemu:///system "$@" --domain "$guest" 2>/dev/null; }
domain_id() { if [ "$hypervisor" = xen ]; then xl domid "$guest" 2>/dev/null; else libvirt domid; fi | grep '[0-9]'; }

before=$(domain_id) || exit 75
if [ "$hypervisor" = xen ]; then
	xl console "$guest"
else
	# A domain has no console until QEMU has started.
	while libvirt domstate --reason | grep -q 'starting up'; do sleep 1; done
	virsh -q -c qemu:///system console --domain "$guest"
fi
code=$?
# At the end of a migration the console closes a moment before the domain goes.
sleep 1
[ "$(domain_id)" = "$before" ] || exit 75
exit $code
