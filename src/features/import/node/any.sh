# shellcheck shell=sh
# What hapair runs on any host whose guests it imports. Each function is one request; $1 is the guest, unless it says otherwise.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
umask 077
own=/var/lib/hapair-import

kind() { for tool in qm vim-cmd virsh; do ! type $tool >/dev/null 2>&1 || { echo $tool && return; }; done; }

# authorize KEY: lets root log in with this public key.
authorize() {
	# ESXi reads no key from root's home folder.
	if [ -d /etc/ssh/keys-root ]; then folder=/etc/ssh/keys-root; else folder=$HOME/.ssh; fi
	mkdir -p "$folder" || return
	# The last line of the file may lack its line break.
	grep -qsxF "$1" "$folder/authorized_keys" || printf '\n%s\n' "$1" >>"$folder/authorized_keys" || return
	! type restorecon >/dev/null 2>&1 || restorecon -R "$folder"
}

# serve SOCKET OPTION...: until its input ends.
serve() {
	mkdir -p "${1%/*}" || return
	qemu-nbd --read-only --persistent --shared 4 --socket "$@" >&2 &
	# qemu-nbd listens before it opens the image.
	until qemu-img info -f raw "nbd+unix://?socket=$1" >/dev/null 2>&1; do { sleep 0.05 && kill -0 $! 2>/dev/null; } || return; done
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

# contents PATH BYTES: the beginning of a small volume or file.
contents() {
	mkdir -p $own && file=$(mktemp -p $own) || return
	case $1 in *.qcow2) format=qcow2 ;; *.vmdk) format=vmdk ;; *) format=raw ;; esac
	qemu-img convert -U -f $format -O raw "$1" "$file" && head -c "$2" "$file"
	code=$?
	rm "$file"
	return $code
}
