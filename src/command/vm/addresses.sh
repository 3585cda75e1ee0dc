# shellcheck shell=sh
# The addresses that the agents of the KVM guests here report, as "VM ADDRESS/PREFIX". libvirt's own files tell which agents are connected,
# so a node without any starts no virsh.
grep -lsE "guest_agent\.0' state='connected'" /run/libvirt/qemu/*.xml | {
	while read -r file; do
		name=${file##*/} name=${name%.xml}
		timeout -k 1 5 virsh -q -c qemu:///system domifaddr --source agent --domain "$name" 2>/dev/null </dev/null |
			awk -v name="$name" 'NR <= 64 { print name, $NF }' &
	done
	wait
}
