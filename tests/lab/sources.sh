# shellcheck shell=sh disable=SC2154
# Makes node2 the host `$old` that guests are imported from.
old=198.18.77.2

# The answers still have vm01.
fit_old_host() {
	offer 1 sources && offer 2 sources
	hapair render --out "$work/rendered"
	tar -C tests/lab -c sources | on 2 'tar -C /srv -x'
	on 2 'cat >/srv/sources/demo-guest.sh; systemctl start libvirtd' <"$work/rendered/node1/etc/hapair/vms/vm01/demo-guest.sh"
}

let_node1_in() {
	on 1 "ssh-keyscan $old >>/root/.ssh/known_hosts 2>/dev/null; cat /root/.ssh/id_ed25519.pub" | on 2 'cat >>/root/.ssh/authorized_keys'
}
