# shellcheck shell=sh disable=SC2034,SC2154
# For scripts to source: starts two fresh throw-away machines with `$program`, and stops them when the script ends.
# `$first` and `$second` log in to them, `hapair` runs a command on them, `$answers` is their answers file, `$work` a temporary folder.
# MACHINES=FILE uses machines that run already: FILE has what `hapair rehearse --machines` printed.

work=$(mktemp -d)
lab=""
over() {
	[ -z "$lab" ] || { kill -TERM "$lab" 2>/dev/null && wait "$lab"; } || :
	rm -rf "$work"
}
trap over EXIT
trap 'exit 130' INT TERM

if [ -n "${MACHINES-}" ]; then
	cp "$MACHINES" "$work/machines"
else
	"$program" rehearse --engine uml --lab stand-in --preinstalled --layout ocfs2 --machines >"$work/machines" 2>"$work/lab.log" &
	lab=$!
	until grep -qs '^  the pair: ' "$work/machines"; do
		kill -0 "$lab" 2>/dev/null || { cat "$work/lab.log" >&2; exit 1; }
		sleep 2
	done
fi
line() { sed -n "s/^  $1: //p" "$work/machines"; }
first=$(line node1)
second=$(line node2)
# The words before `ssh` lead into the machines' network, those after `status` to their answers.
inside=${first%% ssh *}
options=$(line 'the pair' | sed 's/.* hapair status //')
answers=$(printf %s "$options" | sed 's/.*--answers \([^ ]*\).*/\1/')
hapair() { # shellcheck disable=SC2086
	$inside "$program" "$@" $options
}
