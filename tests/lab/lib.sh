# shellcheck shell=sh disable=SC2016,SC2034,SC2153
# For scenarios and benches to source. tests/lab/run starts them in the network of the machines, where this machine is 198.18.77.254.
set -eu

how=${1:-straight}
scenario=${0##*/}
work=${WORK:-$(mktemp -d)}
here=198.18.77.254
# Processes that end with the scenario.
servers=
# A scenario replaces this if it has something to put back, even when it fails.
put_back() { :; }
over() {
	put_back || :
	# shellcheck disable=SC2086 # A list.
	[ -z "$servers" ] || kill $servers 2>/dev/null || :
	[ ! -S "$work/tmux" ] || tmux -S "$work/tmux" kill-server 2>/dev/null || :
	[ -n "${WORK-}" ] || rm -rf "$work"
}
trap over EXIT
trap 'exit 130' INT TERM

fail() {
	echo "$scenario: $*" >&2
	exit 1
}

shown() { echo "      $(date +%T) $scenario: $*" >&2; }

# stages DEFAULT...: runs the function stage_NAME for each of these, or of those in STAGES.
stages() {
	for stage in ${STAGES:-$*}; do
		"stage_$(echo "$stage" | tr - _)"
		after_stage
	done
}
# A scenario replaces this with what has to hold after each of them.
after_stage() { :; }

# --- The machines

# login 1|2|witness: the arguments of ssh.
login() { printenv "LAB_SSH_$1"; }

# A scenario that cuts its own connections sets this to `none`.
connections=$work/%h

on() { # on 1|2|witness COMMAND
	# shellcheck disable=SC2046 # Options.
	ssh -F /dev/null -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10 -o ControlMaster=auto -o ControlPersist=60 \
		-o "ControlPath=$connections" $(login "$1") "$2"
}
is_up() { on "$1" true 2>/dev/null </dev/null; }

# Otherwise the next command would wait for the dead connection.
forget() { rm -f "$work"/198.18.*; }

# switch REQUEST: docs/rehearsal.md lists them.
switch() {
	perl -MIO::Socket::UNIX -e 'chdir $ARGV[0] or die; my $s = IO::Socket::UNIX->new("switches") or die "$!\n";
		print $s "$ARGV[1]\n"; ($_ = <$s>) =~ /^error/ and die $_; print unless $_ eq "ok\n"' "${LAB_SWITCHES%/*}" "$1"
}
is_off() { [ "$(switch "is-on $1")" = off ]; }

# --- hapair

# `try` runs `$program COMMAND $options`; the functions that begin with `from_` set them.
from_workstation() { program=$PROGRAM options=$LAB_OPTIONS answers=$LAB_ANSWERS; }
from_workstation

# from_elsewhere NAME [OPTION...]: another computer, with a state folder of its own that starts empty. Its user knows the host keys.
from_elsewhere() {
	echo "UserKnownHostsFile $LAB_KNOWN_HOSTS" >"$work/ssh_config"
	program=$PROGRAM options="--state-dir $work/state-$1 --ssh-config $work/ssh_config --identity $LAB_IDENTITY --lab $LAB_PROFILE"
	shift
	options="$options $*"
}

# from_node 1|2: the node's own hapair, without any option.
from_node() { program="hapair_of $1" options=; }
hapair_of() {
	own=$1
	shift
	on "$own" "hapair $*"
}

# As a new user would run it in $work, where the answers are ./hapair.yaml. That user's machines have no bridge, so the lab's own goes.
from_scratch() {
	for node in 1 2; do
		on $node '! grep -q "^auto br0" /etc/network/interfaces || [ -e /var/lib/hapair/record ] ||
			{ ifdown br0; ip link delete br0; sed -i "/^auto br0/,\$d" /etc/network/interfaces; }'
	done
	cat >"$work/hapair" <<END
#!/bin/sh
exec env -C '$work' HAPAIR_LAB=$LAB_PROFILE XDG_CACHE_HOME='$work/cache' '$PROGRAM' "\$@" --identity '$LAB_IDENTITY' --state-dir '$work/state'
END
	chmod +x "$work/hapair"
	program=$work/hapair options='' answers=$work/hapair.yaml
}

# `run` shows the output, `try` keeps it for `said`, and `hapair` also has to succeed.
# shellcheck disable=SC2086 # Words.
run() { $program "$@" $options </dev/null; }
try() {
	until run "$@" >"$work/said" 2>&1; do
		# The simulated pair may kill it before each order. Some commands then leave the rest to `install`.
		try_code=$?
		! { [ -n "${SIMULATOR-}" ] && grep -q 'was interrupted: hapair install' "$work/said"; } || { set -- install && continue; }
		[ "$try_code.${SIMULATOR:+simulated}" = 137.simulated ] || return "$try_code"
	done
}
hapair() { try "$@" || fail "hapair $*: $(tail -n 25 "$work/said")"; }
said() { grep -qE -e "$1" "$work/said" || fail "hapair did not say \"$1\": $(tail -n 25 "$work/said")"; }

# begin COMMAND...: in the background, from a workstation. Sets `begun` to its process id; its output is in $work/begun.
begin() {
	: >"$work/begun"
	# shellcheck disable=SC2086 # Options.
	"$program" "$@" $options >"$work/begun" 2>&1 </dev/null &
	begun=$!
}

# meanwhile CONDITION...: for `within`. What was begun must not end before the condition holds.
meanwhile() { "$@" || { kill -0 "$begun" 2>/dev/null || fail "hapair has ended too early: $(tail -n 25 "$work/begun")"; false; }; }

kill_begun() {
	kill -KILL "$begun" 2>/dev/null || :
	wait "$begun" 2>/dev/null || :
}

# ends_with CODE COMMAND...
ends_with() {
	wanted=$1 code=0
	shift
	try "$@" || code=$?
	[ $code = "$wanted" ] || fail "hapair $* has ended with $code, not $wanted: $(tail -n 25 "$work/said")"
}

# would_take_back KEY COMMAND...: it is refused because its file has never seen a change of that key.
would_take_back() {
	key=$1
	shift
	ends_with 4 "$@"
	for words in 'would take back' "$key" 'config export'; do said "$words"; done
}

# in_status EXPRESSION: prints the values of that Perl expression, one on a line. In it, $_ is the JSON of `status --health`.
in_status() {
	{ run status --health --format json || :; } |
		perl -MJSON::PP -e 'local $/; $_ = decode_json <STDIN>; print "$_\n" for eval $ARGV[0]; die $@ if $@' "$1"
}
status_lists() { in_status 'map { $_->{name} } @{ $_->{vms} }' | grep -qx "$1" || fail "status does not list $1"; }

# refused CAUSE COMMAND...
refused() {
	cause=$1
	shift
	! try "$@" || fail "not refused: $*"
	said "$cause"
	said 'next:|--confirm|backup list'
	shown "refused: $cause"
}

# refused_untouched CAUSE COMMAND...: it says the cause, and changes neither the answers nor a node.
refused_untouched() {
	cause=$1
	shift
	fingerprint() {
		cksum "$answers"
		for node in 1 2; do on $node 'ls -R /etc/drbd.d /etc/hapair /var/lib/hapair-media 2>&1; ip -br link; cksum /etc/network/interfaces'; done
	}
	before=$(fingerprint)
	! try "$@" || fail "not refused: $*"
	said "$cause"
	[ "$(fingerprint)" = "$before" ] || fail "$*: refused, but something has changed"
	shown "refused, and nothing changed: $cause"
}

# [pause=SECONDS] within SECONDS WHAT COMMAND...
within() {
	limit=$(($(date +%s) + $1)) what=$2
	shift 2
	until "$@"; do
		[ "$(date +%s)" -lt $limit ] || fail "gave up waiting for $what$([ ! -S "$work/tmux" ] || screen | sed '1s/^/; the terminal shows:\n/')"
		sleep "${pause:-2}"
	done
}

# kill_at TEXT COMMAND...: kills hapair when it says that.
kill_at() {
	text=$1
	shift
	begin "$@"
	pause=0.2 within 3600 "hapair to say \"$text\"" meanwhile grep -qE -e "$text" "$work/begun"
	kill_begun
}

# operate TEXT COMMAND...: straight through, or killed at that text and run again.
operate() {
	[ "$how" != killed ] || kill_at "$@"
	shift
	hapair "$@"
}

# section NAME [VALUE]: sets a section of the answers, as one line; or deletes it.
section() {
	sed -i "/^$1:/,/^[a-z]/{/^$1:/d; /^[ -]/d}" "$answers"
	[ $# = 1 ] || printf '\n%s: %s\n' "$1" "$2" >>"$answers"
}

# --- Guests

# [ask_limit=SECONDS] ask GUEST REQUEST: the lab's guests are numbered by the last byte of their MAC address.
ask() {
	perl -MIO::Socket::INET -e 'alarm $ARGV[2]; my $s = IO::Socket::INET->new(PeerAddr => "198.18.80.$ARGV[0]:7000", Timeout => 2) or exit 1;
		print $s "$ARGV[1]\n"; my @lines = <$s>; print @lines; exit($lines[-1] ne "ok\n")' "$1" "$2" "${ask_limit:-20}"
}
answers_to() { ask "$1" size >/dev/null; }

# guest_boot GUEST: its boot id, once it answers.
guest_boot() {
	within 400 "guest $1" ask "$1" size >"$work/reply"
	tail -n 3 "$work/reply" | head -n 1
}

# same_guest GUEST BOOT-ID WHEN
same_guest() { [ "$(guest_boot "$1")" = "$2" ] || fail "guest $1 was restarted $3"; }

# has_records GUEST FILE [BELOW]: it finds each record of that file on its disk.
has_records() {
	[ -s "$2" ] || fail "no record was written"
	within 400 "guest $1" ask "$1" "read ${3:-4096}" >"$work/reply"
	! grep -vxFf "$work/reply" "$2" || fail "guest $1 lacks these records"
}

# add_blank VM [OPTION...]: the cheapest VM. It has no system that could shut down, so it gets little time for that.
add_blank() { hapair vm add "$@" --image blank --memory 64M --disk 16M --bridge none --shutdown-timeout 10; }
remove_vm() { hapair vm remove "$1" --delete-disk --confirm xencluster; }

# full_kernel on|off: whether the demo guests that are made from now on get that of tests/lab/full-kernel.
full_kernel() {
	for node in 1 2; do
		on $node 'rm -rf /boot/vmlinuz-9.9 /lib/modules/9.9'
		[ "$1" = off ] || on $node 'tar -C / --keep-directory-symlink -x' <target/guests/full-kernel.tar
	done
}

# offer NODE NAME: its apt gets the source that tests/lab/packages has made.
offer() {
	tar -C "target/guests/$2-$PLATFORM" -c . | on "$1" "mkdir -p /srv/$2 && tar -C /srv/$2 -x && chmod -R a+rX /srv/$2 &&
		echo 'deb [trusted=yes] file:/srv/$2 ./' >/etc/apt/sources.list.d/$2.list && apt-get -qq update"
}

# cd_image FILE WORD: a guest that is asked for its `cd` says that word.
cd_image() { { printf '%-32768s\001CD001' "$2" && head -c 100K /dev/zero; } >"$1"; }

# host_of VM: 1 or 2.
host_of() { on 1 "crm_resource --resource $1 --locate" | sed -n 's/.*running on: node\([12]\).*/\1/p'; }

# guest_number VM
guest_number() { echo $((0x$(on "$(host_of "$1")" "virsh -q domiflist $1" | sed -n 's/.*:\([0-9a-f]*\) *$/\1/p' | head -n 1))); }

# stop_blank VM: a guest without a system does not shut down.
stop_blank() {
	hapair vm stop "$1" 2>/dev/null &
	on "$(host_of "$1")" "until crm_resource -r $1 -m -g target-role | grep -q Stopped; do sleep 1; done; virsh -q destroy $1" >/dev/null
	wait $!
}

# --- The pair

boot_id() { on "$1" 'cat /proc/sys/kernel/random/boot_id'; }
is_healthy() { try status --health; }

# timing fast|patient
timing() {
	section timing "$1"
	hapair install
	within 300 "a healthy pair" is_healthy
}

# The revisions of the configuration on a node, with their checksums.
revisions() { on "$1" 'cd /etc/hapair/config && cksum *.json'; }
same_revisions() { [ "$(revisions 1)" = "$(revisions 2 || echo none)" ] || fail "the nodes differ $1: $(revisions 1) and $(revisions 2)"; }

# A harmless change: a time to shut down that vm01 has never had.
new_timeout() { echo $((200 + $(revisions 1 | wc -l))); }

# --- Backups and alerts

# An sshd for the nodes' root, with a repository in $store. Sets `sshd` and `repository`, the keys for the answers.
sftp_server() {
	store=$work/store
	# The simulated pair has no SSH of its own, but a folder that both nodes see.
	[ -z "${SIMULATOR-}" ] || { repository="repository: /simulator/backups-${work##*.}" && return; }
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

# A folder of this machine that both nodes mount until their next boot. Sets `repository`.
shared_folder() {
	mkdir "$work/shared"
	for node in 1 2; do
		on $node "umount -l /srv/backup 2>/dev/null; rm -rf /srv/backup; mkdir /srv/backup
			mount -t hostfs none /srv/backup -o hostfs=$work/shared 2>/dev/null || mount -t hostfs none /srv/backup -o $work/shared"
	done
	repository='repository: /srv/backup/pair'
}

# A mail server and a webhook receiver, which note what they get in $work/heard. Sets `receivers`, the keys for the answers.
alert_servers() {
	: >"$work/heard"
	perl tests/lab/receiver.pl $here "$work/heard" &
	servers="$servers $!"
	receivers="mail: root@example.org, smtp: 'smtp://$here:2525', webhook: 'http://$here:8080/hook', heartbeat: 'http://$here:8080/beat'"
}
heard() { grep -qE -e "$1" "$work/heard"; }
count() { grep -cE -e "$1" "$work/heard" || :; }

# Neither node has a snapshot that the next backup does not need, a temporary disk, a guest that is held, or a guest of a job.
nothing_left() {
	for node in 1 2; do
		left=$(on $node 'for _ in $(seq 60); do ls /run/systemd/units | grep -q hapair-backup-job || break; sleep 1; done
			for volume in $(lvs --noheadings -o lv_name hapair 2>/dev/null | grep -E "_backup\+|(backup|verify)\."); do
				grep -qsF "\"$volume\"" /var/lib/hapair/last-backup/* || echo "$volume"; done
			grep hapair-backup /proc/mounts; dmsetup status hapair-pool-tpool 2>/dev/null | grep -v " - "
			ls -d /drbd0/.backup.* /drbd0/.verify.* /var/lib/hapair/scratch-* /var/lib/hapair-media/_verify* /run/libvirt/qemu/_verify*.pid /run/hapair/backup-held-* 2>/dev/null; :')
		[ -z "$left" ] || fail "left on node$node: $left"
	done
}

# backups VM: how many there are.
backups() { hapair backup list "$1" --format json && { grep -c '"id"' "$work/said" || :; }; }

# The MiB that the last `hapair backup run` of one VM has said it read.
mib_read() { sed -n 's/.*; \([0-9.]*\) \([A-Za-z]*\) read.*/\1 \2/p' "$work/said" | awk '{ print int($2 == "GiB" ? $1 * 1024 : $2 == "MiB" ? $1 : 0) }' | tail -n 1; }

# The nodes forget the server, which has another key the next time.
end_backups() {
	section backup
	hapair install
	for node in 1 2; do on $node "ssh-keygen -q -R '[$here]:2222' >/dev/null 2>&1; [ ! -e /etc/hapair/backup ]" || fail "node$node keeps the password"; done
	nothing_left
}

# --- A terminal

# terminal COMMAND: it stays open after the command has ended.
terminal() {
	tmux -S "$work/tmux" kill-server 2>/dev/null && sleep 1
	tmux -u -S "$work/tmux" -f /dev/null new-session -d -x 120 -y 40 "$*; echo \"ended with \$?\"; sleep 9999"
}
screen() { tmux -S "$work/tmux" capture-pane -p -J | grep .; }
shows() { screen | grep -qF -e "$1"; }
press() { tmux -S "$work/tmux" send-keys "$@"; }
enter() { tmux -S "$work/tmux" send-keys -l -- "$1" && press Enter; }
