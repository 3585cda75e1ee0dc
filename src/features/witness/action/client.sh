# shellcheck shell=sh
# On a node. $1 is the address of the witness. The file with the credentials is written last, so it stands for the whole database.
folder=/etc/corosync/qdevice/net

look() {
	echo "boot $(cat /proc/sys/kernel/random/boot_id)"
	# The network cards of the guests that run here.
	{ grep -hs '<mac ' /run/libvirt/qemu/*.xml; [ ! -e /proc/xen/capabilities ] || xl list -l; } 2>/dev/null |
		grep -oiE '([0-9a-f]{2}:){5}[0-9a-f]{2}' | tr A-F a-f | sed 's/^/mac /'
	# A container hides the network card of its host, which this node still sees as its neighbour.
	[ -r $folder/hapair ] || { reach "$1" 2 2>/dev/null && ip neighbour show to "$(getent ahostsv4 "$1" | sed 's/ .*//; q')"; } |
		sed -n 's/.* lladdr \([^ ]*\).*/neighbour \1/p'
	[ ! -r $folder/hapair ] || sed -n "s/^$1 /credentials /p" $folder/hapair
	[ ! -r $folder/hapair ] || sed 's/^[^ ]* /holds /' $folder/hapair
}

reach() {
	perl -MIO::Socket::INET -e 'IO::Socket::INET->new(PeerAddr => "$ARGV[0]:5403", Timeout => $ARGV[1]) or
		die "this node does not reach the witness at $ARGV[0], TCP port 5403 ($@): check witness.address, routes and firewalls\n"' "$1" "${2:-10}"
}

# The credentials are on standard input.
import() {
	set -e
	umask 077
	read -r ca key
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	echo "$ca" | base64 -d >"$work/ca"
	echo "$key" | base64 -d >"$work/key"
	rm -rf $folder/hapair $folder/nssdb
	corosync-qdevice-net-certutil -i -c "$work/ca" >/dev/null
	corosync-qdevice-net-certutil -m -c "$work/key" >/dev/null
	certutil -d $folder/nssdb -L -n 'Cluster Cert' >/dev/null
	# The step messaging starts it again.
	systemctl stop corosync-qdevice
	echo "$1 $ca $key" >$folder/hapair.new
	sync
	mv $folder/hapair.new $folder/hapair
	sync $folder
}
