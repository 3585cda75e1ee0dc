# shellcheck shell=sh
# The bare commands for more VMs like vm03, on a node of tests/bench/dozen: `create NUMBER...` on both nodes, then `start` on one. To take
# them back once they are stopped: `forget` on one, then `delete` on both.
set -eu
export LVM_SUPPRESS_FD_WARNINGS=1

verb=$1
shift

like_vm03() {
	sed "s/vm03/$vm/g; s/drbd3/drbd$n/; s/minor 3/minor $n/; s/:7791/:$((7788 + n))/; s/ff:03/ff:$(printf %02x "$n")/; /<uuid>/d" "$@"
}

for n; do
	vm=$(printf vm%02d "$n")
	case $verb in
	create)
		like_vm03 /etc/drbd.d/vm-vm03.res >"/etc/drbd.d/vm-$vm.res"
		lvcreate -qq -y -V 34m --thinpool hapair/pool -n "vm-$vm"
		drbdadm create-md --force "vm-$vm" >/dev/null 2>&1
		drbdadm up "vm-$vm"
		mkdir -p "/etc/hapair/vms/$vm"
		like_vm03 /etc/hapair/vms/vm03/vm03.xml >"/etc/hapair/vms/$vm/$vm.xml"
		like_vm03 /etc/hapair/vms/vm03/demo-guest.sh | sh
		;;
	start)
		drbdadm wait-connect "vm-$vm"
		drbdadm new-current-uuid --clear-bitmap "vm-$vm/0"
		: "${primitive:=$(cibadmin -Q --xpath '//primitive[@id="vm03"]')}"
		resources="${resources-}$(echo "$primitive" | like_vm03 | sed "/\"checksum\"/d; /\"minor\"/s/\"3\"/\"$n\"/")"
		constraints="${constraints-}<rsc_location id=\"loc-$vm\" rsc=\"$vm\" node=\"node$((2 - n % 2))\" score=\"100\"/>"
		;;
	forget)
		cibadmin -D --xpath "//rsc_location[@id='loc-$vm']"
		crm_resource -r "$vm" --delete --resource-type primitive
		;;
	delete)
		drbdadm down "vm-$vm"
		lvremove -qq -y "hapair/vm-$vm"
		rm -rf "/etc/drbd.d/vm-$vm.res" "/etc/hapair/vms/$vm" "/var/lib/hapair-media/$vm"
		;;
	esac </dev/null
done

case $verb in
start)
	cibadmin -M -c -o configuration --xml-text "<configuration><resources>$resources</resources><constraints>$constraints</constraints></configuration>"
	sleep 2
	crm_resource --wait
	;;
forget) crm_resource --wait ;;
esac
