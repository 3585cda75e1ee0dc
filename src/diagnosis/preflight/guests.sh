# Whether the node has what the VMs' own configurations need, one line each: KIND<tab>NAME<tab>STATE. Starts no guest.
# $@ file:PATH, folder:PATH, network:NAME, data:PATH (how much data a sparse file really contains), free:PATH (free bytes of a file system),
# processor:XML (a domain's <cpu> in one line), machine:TYPE, domain:NAME-OR-UUID (the name of the defined domain that has it)
# libvirt:BASE64 and xl:BASE64 (a configuration, for the hypervisor to judge; only this may wake libvirt)
for want; do
	kind=${want%%:*} name=${want#*:} said=no
	case $kind in
	file) [ ! -e "$name" ] || said=$(stat -L -c %s -- "$name") ;;
	data) [ ! -f "$name" ] || said=$(($(stat -L -c '%b * %B' -- "$name"))) ;;
	free) said=$(df -P -B 1 -- "$name" | awk 'NR == 2 { print $4 }') ;;
	folder) [ ! -d "$name" ] || said=yes ;;
	network)
		if [ ! -d /etc/libvirt/qemu ]; then said=later
		elif [ -e "/etc/libvirt/qemu/networks/autostart/$name.xml" ]; then said=yes
		elif [ -e "/etc/libvirt/qemu/networks/$name.xml" ]; then said=by-hand
		fi
		;;
	machine)
		said=later
		if types=$(qemu-system-x86_64 -machine help 2>/dev/null); then
			printf '%s\n' "$types" | cut -d ' ' -f 1 | grep -qxF -- "$name" && said=yes || said=no
		fi
		;;
	domain)
		for file in /etc/libvirt/qemu/*.xml; do
			! grep -qsxF -e "  <name>$name</name>" -e "  <uuid>$name</uuid>" "$file" || said=$(basename "$file" .xml)
		done
		;;
	libvirt)
		said=later
		if [ -S /run/libvirt/libvirt-sock ]; then
			why=$(echo "$name" | base64 -d | virsh -q -c qemu:///system domxml-to-native qemu-argv --xml /dev/stdin 2>&1 >/dev/null) && said=yes ||
				said="refused $(printf %s "${why#error: }" | tr '\t\n' '  ')"
		fi
		;;
	xl)
		said=later
		if grep -qs control_d /proc/xen/capabilities && file=$(mktemp); then
			echo "$name" | base64 -d >"$file"
			why=$(xl create --dryrun "$file" 2>&1 >/dev/null) && said=yes || said="refused $(printf %s "$why" | tail -n 2 | tr '\t\n' '  ')"
			rm -f "$file"
		fi
		;;
	processor)
		# Only libvirt knows what its models need, and it is not woken up for this.
		said=later
		if systemctl -q is-active libvirtd virtqemud 2>/dev/null; then
			case $(printf '%s' "$name" | LC_ALL=C virsh hypervisor-cpu-compare /dev/stdin 2>&1) in
			*' is incompatible with '*) said=no ;;
			*' superset '* | *' identical '*) said=yes ;;
			esac
		fi
		;;
	esac
	printf '%s\t%s\t%s\n' "$kind" "$name" "$said"
done
exit 0
