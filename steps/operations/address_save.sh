# shellcheck shell=sh disable=SC2154
# Comes after address.sh. Gives this node its new addresses for good. The old ones stay until its next boot.

# replace OLD NEW [OLD NEW]...: in the files that are named on standard input, each at once.
replace() {
	script=
	while [ $# -gt 0 ]; do
		[ -z "$1" ] || script="$script s,\\b$(echo "$1" | sed 's/\./[.]/g')\\b,$2,g;"
		shift 2
	done
	while IFS= read -r path; do
		{ [ -f "$path" ] && ! sed "$script" "$path" | cmp -s - "$path"; } || continue
		sed -i --follow-symlinks "$script" "$path" && sync "$path" "${path%/*}" || return
	done
}

save() {
	! is_saved "$new" || return 0
	ip address replace "$new/$prefix" dev "$card" || return
	[ -z "$gateway" ] || ip route replace default via "$gateway" dev "$card" || return
	# Also in what `undo` compares them with, and puts back.
	{ find /var/lib/hapair/network -type f 2>/dev/null; in_force; } |
		replace "$old/$old_prefix" "$new/$prefix" "$old" "$new" "${gateway:+$old_gateway}" "$gateway" || return
	if in_force | grep -q cloud-init && [ -d /etc/cloud/cloud.cfg.d ]; then
		echo 'network: {config: disabled}' >/etc/cloud/cloud.cfg.d/99-hapair-network.cfg
	fi
}

is_done() { is_saved "$new"; }
old_of() { echo "$1" | cut -d , -f 2; }

apply() {
	each save "$@" || exit 1
	# Those of both nodes, which find each other by name.
	for change; do echo /etc/hosts | replace "$(old_of "$change")" "$(echo "$change" | cut -d , -f 3)" || exit 1; done
}

check() { each is_done "$@" && for change; do ! grep -qwF "$(old_of "$change")" /etc/hosts || exit 1; done; }
