# shellcheck shell=sh disable=SC2016,SC2034,SC2154
# For the proofs in this folder to source: two fresh machines with libvirt and without a bridge, and a terminal to type in.
# MACHINES=FILE uses machines that run already: FILE has what `hapair rehearse --machines` printed. WORK=FOLDER keeps the files there.

work=${WORK:-$(mktemp -d)}
lab="" server=""
over() {
	tmux -S "$work/tmux" kill-server 2>/dev/null || :
	[ -z "$server" ] || kill "$server" 2>/dev/null || :
	[ -z "$lab" ] || { kill -TERM "$lab" 2>/dev/null && wait "$lab"; } || :
	[ -n "${WORK-}" ] || rm -rf "$work"
}
trap over EXIT
trap 'exit 130' INT TERM

fail() {
	echo "$0: $1" >&2
	exit 1
}

# within SECONDS WHAT COMMAND...
within() {
	limit=$(($(date +%s) + $1)) what=$2
	shift 2
	until "$@"; do
		[ "$(date +%s)" -lt $limit ] || fail "gave up waiting for $what$(screen 2>/dev/null | sed '1s/^/; the terminal shows:\n/')"
		sleep "${pause:-2}"
	done
}

if [ -z "${MACHINES-}" ]; then
	MACHINES=$work/machines
	# shellcheck disable=SC2086 # A proof may set $machines to its own options.
	"$program" rehearse ${machines:---engine uml --answers $here/machines.yaml} --machines >"$MACHINES" &
	lab=$!
	started() { grep -qs '^  the switches: ' "$MACHINES" || { kill -0 "$lab" || fail "the machines did not start"; false; }; }
	within 3600 "the machines" started
fi
line() { sed -n "/^The machines keep running/,\$s/^  $1: //p" "$MACHINES"; }
inside=$(line node1 | sed 's/\bssh .*//')
identity=$(line node1 | sed 's/.* -i \([^ ]*\).*/\1/')

on() { # on 1|2 COMMAND
	$(line "node$1" | sed 's/\bssh /ssh -o ConnectTimeout=5 -o ServerAliveInterval=10 -o BatchMode=yes /') "$2"
}
answers() { on "$1" true 2>/dev/null </dev/null; }

switch() {
	# shellcheck disable=SC2016
	perl -MIO::Socket::UNIX -e 'chdir $ARGV[0] or die; my $s = IO::Socket::UNIX->new("switches") or die "$!\n";
		print $s "$ARGV[1]\n"; exit(<$s> ne "ok\n")' "$(dirname "$(line 'the switches')")" "$1"
}

# The lab's own bridge goes.
for node in 1 2; do
	on $node '! grep -q "^auto br0" /etc/network/interfaces || [ -e /var/lib/hapair/record ] ||
		{ ifdown br0; ip link delete br0; sed -i "/^auto br0/,\$d" /etc/network/interfaces; }'
done

# As a user would run it in $work: the answers are ./hapair.yaml.
cat >"$work/hapair" <<END
#!/bin/sh
exec $inside env -C '$work' HAPAIR_LAB=uml XDG_CACHE_HOME='$work/cache' '$program' "\$@" --identity '$identity' --state-dir '$work/state'
END
chmod +x "$work/hapair"
hapair() { "$work/hapair" "$@"; }

# refused CAUSE COMMAND...: it says the cause, and changes neither the answers nor a node.
refused() {
	cause=$1
	shift
	fingerprint() { cksum "$work"/*.yaml; for node in 1 2; do on $node 'ls -R /etc/drbd.d /etc/hapair /var/lib/hapair-media 2>&1; ip -br link; cksum /etc/network/interfaces'; done; }
	before=$(fingerprint)
	! hapair "$@" >"$work/said" 2>&1 || fail "not refused: $*"
	grep -qF -e "$cause" "$work/said" || fail "$*: the cause is not \"$cause\": $(cat "$work/said")"
	[ "$(fingerprint)" = "$before" ] || fail "$*: refused, but something has changed"
	echo "proof: refused, and nothing changed: $cause"
}

# A terminal with this command in it. It stays open after the command has ended.
terminal() {
	tmux -S "$work/tmux" kill-server 2>/dev/null && sleep 1
	tmux -u -S "$work/tmux" -f /dev/null new-session -d -x 120 -y 40 "$*; echo \"ended with \$?\"; sleep 9999"
}
screen() { tmux -S "$work/tmux" capture-pane -p -J | grep .; }
shows() { screen | grep -qF -e "$1"; }
press() { tmux -S "$work/tmux" send-keys "$@"; }
enter() { tmux -S "$work/tmux" send-keys -l -- "$1" && press Enter; }
