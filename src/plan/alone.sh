# shellcheck shell=sh
# For a node that changes the pair while its peer is down. Each function may be repeated. The read-only function NAME_done has
# the same arguments as NAME.
records=/var/lib/hapair
missed=$records/missed

fail() {
	echo "$*" >&2
	exit 1
}

has_constraint() { cibadmin -Q --xpath "//rsc_location[@id='$1']" >/dev/null 2>&1; }

# $1 is the name of the mark, $2 the id of the constraint, $3 its XML.
hold() {
	# When the peer returns, its old mirrors connect before it has caught up. So no new VM may get the port of one of them.
	[ -e "$records/$1" ] || {
		numbers=$(cat /etc/drbd.d/vm-*.res 2>/dev/null | sed -n 's/^ *device .* minor \([0-9]*\);$/\1/p' | tr '\n' ' ')
		echo "0 $numbers" >"$records/.mark" && sync "$records/.mark" && mv -f "$records/.mark" "$records/$1" && sync "$records"
	} || exit
	# A pair that has not been upgraded has no such timer, and catches up at its next install.
	[ ! -e /etc/systemd/system/hapair-catch-up.timer ] || systemctl -q enable --now hapair-catch-up.timer || exit
	has_constraint "$2" || cibadmin -C -o constraints --xml-text "$3"
}

release() {
	! has_constraint "$2" || cibadmin -D -o constraints --xml-text "<rsc_location id=\"$2\"/>" || exit
	[ ! -e /etc/systemd/system/hapair-catch-up.timer ] || systemctl -q disable --now hapair-catch-up.timer || exit
	rm -f "$records/$1" && sync "$records"
}
release_done() { [ ! -e "$records/$1" ]; }

# Adds the script $2, whose first line has the token $1, after all that are kept already.
keep() {
	mkdir -p "$missed" || exit
	last=100000
	for file in "$missed"/*.sh; do [ ! -e "$file" ] || last=$(basename "$file" .sh); done
	printf '%s\n' "$2" >"$missed/new" && sync "$missed/new" && mv "$missed/new" "$missed/$((last + 1)).sh" && sync "$missed" "$records"
}
keep_done() { grep -qsxF "# $1" "$missed"/*.sh; }

# Runs them on the peer $1. By MISSED a script knows that the rest of its operation is long over.
replay() {
	ssh="ssh -o BatchMode=yes -o ConnectTimeout=15 -o ServerAliveInterval=5 root@$1"
	# Such a note means that the peer has newer data than this node, which a script might delete.
	newer=$($ssh "ls $records | sed -n 's/^fenced-//p' | tr '\n' ' '" </dev/null) || exit
	[ -z "$newer" ] || fail "$1 has run ${newer}without this node: see hapair status. To skip what $1 has missed: rm -r $missed"
	for file in "$missed"/*.sh; do
		[ -e "$file" ] || continue
		$ssh 'MISSED=yes sh' <"$file" || fail "this has failed on $1: $(sed -n '2s/^# //p' "$file"). To skip it: rm $file"
		rm "$file" && sync "$missed" || exit
	done
}
replay_done() { ! ls "$missed"/*.sh >/dev/null 2>&1; }

discard() { rm -rf "$missed" && sync "$records"; }
discard_done() { replay_done; }
