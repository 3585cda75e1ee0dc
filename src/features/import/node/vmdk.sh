# shellcheck shell=sh
# Offers the VMDK $3 of an ESXi host at $1/nbd, until its input ends. $2 is the ssh command. It needs a mount namespace of its own.
# A descriptor can name any path as a part of its disk. So QEMU is nobody, and sees only /usr and the host's /vmfs.
set -eu
root=$1/root
mkdir -m 755 "$1" "$root"
chown nobody "$1"
mount -t tmpfs -o mode=755 none "$root"
mkdir -m 755 "$root/usr" "$root/vmfs" "$root/run" "$root/dev"
mknod -m 666 "$root/dev/null" c 1 3
ln -s usr/lib usr/lib64 "$root"
mount --bind /usr "$root/usr"
mount --bind "$1" "$root/run"
printf '#!/bin/sh\nexec %s sftp\n' "$2" >"$root/sftp"
chmod 700 "$root/sftp"
trap 'kill ${server-} 2>/dev/null || :; umount -l "$root/vmfs"' EXIT
trap exit INT
sshfs -o "ro,allow_other,ssh_command=$root/sftp" host:/vmfs "$root/vmfs" >&2 </dev/null
unshare --net chroot --userspec 65534:65534 --groups '' "$root" /usr/bin/qemu-nbd --read-only --persistent --shared 2 -f vmdk -k /run/nbd "$3" >&2 &
server=$!
# It listens before it opens the image.
until qemu-img info -f raw "nbd+unix://?socket=$1/nbd" >/dev/null 2>&1; do
	sleep 0.05
	kill -0 $server 2>/dev/null
done
echo ready
read -r _
