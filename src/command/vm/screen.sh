# shellcheck shell=sh
# Where the VNC server of the guest $2 under the hypervisor $1 listens: the path of a socket, or HOST:PORT. Nothing if it has none.
if [ "$1" = xen ]; then
	console=/local/domain/$(xl domid "$2")/console
	port=$(xenstore-read "$console/vnc-port" 2>/dev/null) || exit 0
	# For a socket, QEMU reports its path as the port.
	[ "$port" != "/var/run/xen/vnc-$2" ] || { echo "$port"; exit; }
	host=$(xenstore-read "$console/vnc-listen")
else
	display=$(virsh -q -c qemu:///system domdisplay --type vnc --domain "$2" 2>/dev/null)
	case $display in
	vnc+unix://*) echo "${display#vnc+unix://}"; exit ;;
	vnc://*) host=${display#vnc://} host=${host%:*} port=$((5900 + ${display##*:})) ;;
	*) exit 0 ;;
	esac
fi
case $host in '' | 0.0.0.0) host=127.0.0.1 ;; esac
echo "$host:$port"
