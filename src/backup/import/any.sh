# shellcheck shell=sh
# What hapair runs on any host whose guests it imports. Each function is one request; $1 is the guest, unless it says otherwise.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
umask 077
own=/var/lib/hapair-import

kind() { for tool in qm vim-cmd virsh; do ! type $tool >/dev/null 2>&1 || { echo $tool && return; }; done; }

# serve SOCKET OPTION...: until its input ends.
serve() {
	mkdir -p "${1%/*}" || return
	qemu-nbd --read-only --persistent --shared 2 --socket "$@" >&2 &
	until [ -S "$1" ]; do { sleep 0.05 && kill -0 $! 2>/dev/null; } || return; done
	echo ready
	read -r _
	kill $!
}

# stamp GUEST PATH: changes with each write to a file. A device has no such thing.
stamp() { [ -f "$2" ] && stat -L -c '%i %s %z' "$2"; }

# tracker FILE LINK BYTES: an image without data. The link outlasts the folder of the guest's QEMU.
tracker() {
	rm -f "$1" "$2" && qemu-img create -q -f qcow2 -o "data_file=$1.data,cluster_size=2M" "$1" "$3" && rm "$1.data" &&
		chown --reference "${1%/*}" "$1" && ln "$1" "$2"
}

# variables PATH
variables() {
	mkdir -p $own && file=$(mktemp -p $own) || return
	case $1 in *.qcow2) format=qcow2 ;; *) format=raw ;; esac
	qemu-img convert -U -f $format -O raw "$1" "$file" && head -c 540672 "$file"
	rm "$file"
}
