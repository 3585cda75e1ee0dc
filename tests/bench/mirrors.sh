# shellcheck shell=sh disable=SC2016
# For a bench to source: mirrors like that of vm01, without a VM. NUMBERS are their minor numbers, in one word.

# add_mirrors NODE NUMBERS OPTIONS-OF-LVCREATE
add_mirrors() {
	on "$1" "for n in $2; do lvcreate -qq -y $3 -n vm-bench\$n 2>/dev/null &&"'
		sed "s/vm01/bench$n/g; s/drbd1/drbd$n/; s/minor 1/minor $n/; s/:7789/:$((7788 + n))/" /etc/drbd.d/vm-vm01.res >/etc/drbd.d/vm-bench$n.res &&
		drbdadm create-md --force vm-bench$n >/dev/null 2>&1 && drbdadm up vm-bench$n || exit; done' </dev/null
}

# each_mirror NODE NUMBERS COMMAND-OF-DRBDSETUP
each_mirror() { on "$1" "for n in $2; do drbdsetup $3 \$n || exit; done" </dev/null; }

are_connected() { on 1 '! grep " ds:" /proc/drbd | grep -qv cs:Connected'; }

remove_mirrors() {
	for node in 1 2; do
		on $node 'cd /etc/drbd.d && for file in vm-bench*; do drbdadm disconnect --force "${file%.res}"; drbdadm down "${file%.res}"; rm -f "$file"; done
			lvremove -qq -y --select "lv_name =~ ^vm-bench" hapair' </dev/null
	done
}
