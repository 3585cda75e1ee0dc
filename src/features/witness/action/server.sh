# shellcheck shell=sh
# On the witness. $1 is the name of the cluster. Its credentials are one line: the witness's CA and the cluster's key, in base64.
db=/etc/corosync/qnetd/nssdb

# The container of `hapair witness image` has no systemd: corosync-qnetd is its first process.
is_container() { [ -e /usr/local/sbin/hapair-witness ]; }

has_credentials() { [ -r "$credentials" ] && read -r ca key <"$credentials" && [ "$ca" = "$(base64 -w 0 $db/qnetd-cacert.crt)" ]; }

look() {
	credentials=/etc/corosync/qnetd/hapair-$1
	echo "boot $(cat /proc/sys/kernel/random/boot_id)"
	sed 's/^/mac /' /sys/class/net/*/address
	if is_container; then
		printf 'system container\nservice up\n'
	elif command -v apt-get >/dev/null && [ -d /run/systemd/system ]; then
		echo 'system debian'
		systemctl is-active --quiet corosync-qnetd && systemctl is-enabled --quiet corosync-qnetd && echo 'service up'
	fi
	! corosync-qnetd-tool -l -c "$1" 2>/dev/null | grep -q 'Node ID' || echo 'clients connected'
	! has_credentials || echo "credentials $ca $key"
}

apply() {
	set -e
	credentials=/etc/corosync/qnetd/hapair-$1
	work=$(mktemp -d)
	trap '[ $? = 0 ] || tail -n 12 "$work/log" >&3; rm -rf "$work"' EXIT
	# dpkg goes on if the connection is lost.
	trap '' HUP PIPE
	exec 3>&2 >"$work/log" 2>&1 </dev/null
	if ! dpkg-query -W -f '${Status}' corosync-qnetd | grep -q ' ok installed$'; then
		export DEBIAN_FRONTEND=noninteractive
		dpkg --configure -a || :
		apt-get -q update || :
		apt-get -q -y --no-remove --no-install-recommends -o DPkg::Lock::Timeout=300 install corosync-qnetd
	fi
	is_container || systemctl enable --now corosync-qnetd
	if ! has_credentials; then
		head -c 64 /dev/urandom >"$work/noise"
		certutil -d "$work" -N --empty-password
		certutil -d "$work" -A -t CT,c,c -n 'QNet CA' -i $db/qnetd-cacert.crt
		certutil -d "$work" -R -s "CN=$1" -z "$work/noise" -o "$work/request"
		corosync-qnetd-certutil -s -c "$work/request" -n "$1"
		certutil -d "$work" -A -t u,u,u -n 'Cluster Cert' -i "$db/cluster-$1.crt"
		pk12util -d "$work" -o "$work/key" -W '' -n 'Cluster Cert'
		(umask 077 && echo "$(base64 -w 0 $db/qnetd-cacert.crt) $(base64 -w 0 "$work/key")" >"$credentials.new")
		sync "$credentials.new"
		mv "$credentials.new" "$credentials"
	fi
	sync
}
