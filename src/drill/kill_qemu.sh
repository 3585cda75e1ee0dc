# kill_qemu.sh FILE VM : kills the QEMU process that libvirt started for this VM. Its pid is in FILE; any other process is left alone.
pid=$(cat "$1") || exit 1
tr '\0' '\n' <"/proc/$pid/cmdline" | grep -Eq "^guest=$2(,|\$)" || { echo "process $pid is not the VM $2" >&2; exit 1; }
# Its agent is not to count this as a crash.
[ "$1" != "/run/libvirt/qemu/$2.pid" ] || [ ! -d /run/hapair ] || : >"/run/hapair/killed-$2"
kill -KILL "$pid"
