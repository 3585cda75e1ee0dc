# shellcheck shell=sh disable=SC2016,SC2034
# For the events in this folder to source. They run in the network of the machines, where this machine is 198.18.77.254.
set -eu

how=${1:-straight}
event=${0##*/}
work=$(mktemp -d)
here=198.18.77.254
servers=
# shellcheck disable=SC2086 # A list.
trap '[ -z "$servers" ] || kill $servers 2>/dev/null; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

line() { sed -n "/^The machines keep running/,\$s/^  $1: //p" "$MACHINES"; }
options=$(line 'the pair' | sed 's/.* hapair status //')
answers=$(echo "$options" | cut -d ' ' -f 2)

fail() {
	echo "$event: $*" >&2
	exit 1
}

shown() { echo "      $(date +%T) $event: $*" >&2; }

on() { # on 1|2|witness COMMAND
	login=$(line "\(node\|the \)$1[^:]*" | sed 's/.*\bssh //')
	# shellcheck disable=SC2086 # Options.
	ssh -F /dev/null -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10 -o ControlMaster=auto -o ControlPersist=60 \
		-o "ControlPath=$work/%h" $login "$2"
}

# shellcheck disable=SC2086 # Options.
try() { "$PROGRAM" "$@" $options >"$work/said" 2>&1 </dev/null; }
hapair() { try "$@" || fail "hapair $*: $(tail -n 25 "$work/said")"; }
said() { grep -qE -e "$1" "$work/said" || fail "hapair did not say \"$1\": $(tail -n 25 "$work/said")"; }

# refused CAUSE COMMAND...
refused() {
	cause=$1
	shift
	! try "$@" || fail "not refused: $*"
	said "$cause"
	said 'next:|--confirm|backup list'
	shown "refused: $cause"
}

# within SECONDS WHAT COMMAND...
within() {
	limit=$(($(date +%s) + $1)) what=$2
	shift 2
	until "$@"; do
		[ "$(date +%s)" -lt $limit ] || fail "gave up waiting for $what"
		sleep 2
	done
}

# kill_at TEXT COMMAND...: kills hapair when it says that.
kill_at() {
	text=$1
	shift
	: >"$work/said"
	# shellcheck disable=SC2086 # Options.
	"$PROGRAM" "$@" $options >"$work/said" 2>&1 </dev/null &
	until grep -qE -e "$text" "$work/said"; do
		kill -0 $! 2>/dev/null || fail "hapair $* has ended before \"$text\": $(tail -n 25 "$work/said")"
		sleep 0.2
	done
	kill -KILL $!
	wait $! 2>/dev/null || :
}

# operate TEXT COMMAND...: straight through, or killed at that text and run again.
operate() {
	[ "$how" != killed ] || kill_at "$@"
	shift
	hapair "$@"
}

# section NAME [VALUE]: sets a section of the answers, as one line; or deletes it.
section() {
	sed -i "/^$1: /d" "$answers"
	[ $# = 1 ] || printf '\n%s: %s\n' "$1" "$2" >>"$answers"
}

# ask GUEST REQUEST: the lab's guests are numbered by the last byte of their MAC address.
ask() {
	perl -MIO::Socket::INET -e 'alarm 20; my $s = IO::Socket::INET->new(PeerAddr => "198.18.80.$ARGV[0]:7000", Timeout => 2) or exit 1;
		print $s "$ARGV[1]\n"; my @lines = <$s>; print @lines; exit($lines[-1] ne "ok\n")' "$1" "$2"
}
answers_to() { ask "$1" size >/dev/null; }

# host_of VM: 1 or 2.
host_of() { on 1 "crm_resource --resource $1 --locate" | sed -n 's/.*running on: node\([12]\).*/\1/p'; }

# guest_number VM
guest_number() { echo $((0x$(on "$(host_of "$1")" "virsh -q domiflist $1" | sed -n 's/.*:\([0-9a-f]*\) *$/\1/p'))); }

switch() {
	perl -MIO::Socket::UNIX -e 'chdir $ARGV[0] or die; my $s = IO::Socket::UNIX->new("switches") or die "$!\n";
		print $s "$ARGV[1]\n"; exit(<$s> ne "ok\n")' "$(dirname "$(line 'the switches')")" "$1"
}

# stop_blank VM: a guest without a system does not shut down.
stop_blank() {
	hapair vm stop "$1" 2>/dev/null &
	on "$(host_of "$1")" "until crm_resource -r $1 -m -g target-role | grep -q Stopped; do sleep 1; done; virsh -q destroy $1" >/dev/null
	wait $!
}

boot_id() { on "$1" 'cat /proc/sys/kernel/random/boot_id'; }
is_healthy() { try status --health; }

# Otherwise the next command would wait for the dead connection.
forget() { rm -f "$work"/198.18.*; }

# timing fast|patient
timing() {
	section timing "$1"
	hapair install
	within 300 "a healthy pair" is_healthy
}

# An sshd for the nodes' root, with a repository in $store. Sets `sshd` and `repository`, the keys for the answers.
sftp_server() {
	store=$work/store
	if [ ! -d "$store" ]; then
		mkdir "$store"
		ssh-keygen -q -t ed25519 -N '' -f "$work/host"
		for node in 1 2; do on $node 'cat /root/.ssh/id_ed25519.pub'; done >"$work/authorized"
	fi
	unpacked=$PWD/target/tools/sshd
	[ -x "$unpacked/usr/sbin/sshd" ] || unpacked=
	for helper in Session:session Auth:auth; do
		path=$unpacked/usr/lib/openssh/sshd-${helper#*:}
		[ ! -x "$path" ] || echo "Sshd${helper%:*}Path $path"
	done >"$work/sshd.conf"
	printf '%s\n' "ListenAddress $here:2222" "HostKey $work/host" "AuthorizedKeysFile $work/authorized" 'StrictModes no' 'PidFile none' \
		'Subsystem sftp internal-sftp' 'ForceCommand internal-sftp' >>"$work/sshd.conf"
	# It gets a /run and a user that nobody else sees.
	unshare -m sh -c 'mount -t tmpfs tmpfs /run && mkdir /run/sshd && cp /etc/passwd /run/passwd &&
		echo sshd:x:65533:65534::/run/sshd:/bin/false >>/run/passwd && mount --bind /run/passwd /etc/passwd && exec "$@"' \
		sh "$unpacked/usr/sbin/sshd" -D -e -f "$work/sshd.conf" 2>"$work/sshd.log" &
	sshd=$!
	servers="$servers $sshd"
	within 20 sshd grep -q 'Server listening' "$work/sshd.log"
	repository="repository: 'sftp://root@$here:2222/$store', host_key: '$(ssh-keygen -l -f "$work/host.pub" | cut -d ' ' -f 2)'"
}

# A mail server and a webhook receiver, which note what they get in $work/heard. Sets `receivers`, the keys for the answers.
alert_servers() {
	: >"$work/heard"
	perl tests/soak/scripts/receiver.pl $here "$work/heard" &
	servers="$servers $!"
	receivers="mail: root@example.org, smtp: 'smtp://$here:2525', webhook: 'http://$here:8080/hook', heartbeat: 'http://$here:8080/beat'"
}
heard() { grep -qE -e "$1" "$work/heard"; }
count() { grep -cE -e "$1" "$work/heard" || :; }

# Neither node has a snapshot, a temporary disk, a guest that is held, or a guest of a job.
nothing_left() {
	for node in 1 2; do
		left=$(on $node 'lvs --noheadings -o lv_name hapair 2>/dev/null | grep -E "(backup|verify)\."
			ls -d /drbd0/.backup.* /drbd0/.verify.* /var/lib/hapair/scratch-* /var/lib/hapair-media/_verify* /run/libvirt/qemu/_verify*.pid /run/hapair/backup-held-* 2>/dev/null; :')
		[ -z "$left" ] || fail "left on node$node: $left"
	done
}

# backups VM: how many there are.
backups() { hapair backup list "$1" --format json && { grep -c '"id"' "$work/said" || :; }; }

# The nodes forget the server, which has another key the next time.
end_backups() {
	section backup
	hapair install
	for node in 1 2; do on $node "ssh-keygen -q -R '[$here]:2222' >/dev/null 2>&1; [ ! -e /etc/hapair/backup ]" || fail "node$node keeps the password"; done
}
