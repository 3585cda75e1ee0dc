# Connects the terminal to the serial console of the guest $2 under the hypervisor $1. Exit code 75: the guest is no longer here.
if [ "$1" = xen ]; then xl console "$2"; else virsh -q -c qemu:///system console --domain "$2"; fi
code=$?
# At the end of a migration the console closes a moment before the domain goes.
sleep 1
if [ "$1" = xen ]; then xl domid "$2"; else virsh -q -c qemu:///system domid --domain "$2"; fi >/dev/null 2>&1 || exit 75
exit $code
