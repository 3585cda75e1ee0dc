# shellcheck shell=sh
# The requests to ESXi, for its BusyBox. A guest is named by the path of its .vmx.

# NUMBER PATH
registered() { vim-cmd vmsvc/getallvms | sed -n 's|^\([0-9][0-9]*\)  *.*\[\([^]]*\)\] \(.*\.vmx\)  *.*|\1 /vmfs/volumes/\2/\3|p'; }
number() { registered | while read -r id path; do [ "$path" != "$1" ] || echo "$id"; done; }

# The path of each guest, a tab, and the line of that file that has the guest's name.
list() {
	{ registered | cut -d ' ' -f 2-; cat /vmfs/volumes/*/*/*.vmx.moved-by-hapair 2>/dev/null; } | sort -u | while read -r path; do
		printf '%s\t%s\n' "$path" "$(sed -n '/^ *[Dd]isplay[Nn]ame *=/p' "$path" | tail -n 1)"
	done
}
config() { cat "$1"; }
state() {
	! is_disabled "$1" || { echo off && return; }
	info=$(vim-cmd vmsvc/power.getstate "$(number "$1")") || return
	case $info in *'Powered off'*) echo off ;; *Suspended*) echo suspended ;; *) echo running ;; esac
}
# A descriptor gets a new CID at the first write after a start.
stamp() { grep '^CID' "$2" && stat -c '%s %Y' "${2%/*}"/*.vmdk; }
has_snapshots() { false; }

is_disabled() { [ -e "$1.moved-by-hapair" ] && vim-cmd vmsvc/getallvms >/dev/null && [ -z "$(number "$1")" ]; }
disable() { is_disabled "$1" || { printf '%s\n' "$1" >"$1.moved-by-hapair" && vim-cmd vmsvc/unregister "$(number "$1")"; }; }
