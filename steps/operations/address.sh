# shellcheck shell=sh disable=SC2034
# Comes after network_files.sh. A change is the word NODE,OLD,NEW,PREFIX,GATEWAY; the last two are empty if they stay.

# Prints the interface with the address $1, and its prefix length.
holder() { ip -o -4 address show to "$1" | awk '{ sub(".*/", "", $4); print $2, $4; exit }'; }
has() { [ -n "$(holder "$1")" ]; }
is_saved() { in_force | xargs -d '\n' grep -hsF -e "$1" | sed 's/#.*//' | grep -qwF -e "$1"; }

# each FUNCTION CHANGE...: calls it for each change of this node, until it fails.
each() {
	work=$1
	shift
	for change; do
		case $change in "$(uname -n)",*) ;; *) continue ;; esac
		IFS=, read -r _ old new prefix gateway <<END
$change
END
		found=$(holder "$old")
		card=${found% *} old_prefix=${found#* }
		prefix=${prefix:-$old_prefix}
		old_gateway=$(ip -4 route show default dev "${card:-lo}" | awk '{ print $3; exit }')
		"$work" || return
	done
}
