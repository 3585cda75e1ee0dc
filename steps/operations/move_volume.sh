# shellcheck shell=sh
# Replaces this node's copy of volumes of the DRBD resource $1 by empty volumes in the volume group $2, which DRBD then fills from
# the peer. Further arguments: NUMBER MINOR NAME BYTES of each volume. The old volume is renamed to _moved+NAME.
export LVM_SUPPRESS_FD_WARNINGS=1

disk_states() { sed -n "s/^ *$minor: cs:.* ds:\([^ ]*\).*/\1/p" /proc/drbd; }

is_attached() {
	case $(disk_states) in '' | Diskless/* | Failed/*) return 1 ;; esac
}

is_moved() { grep -qE "/dev/$group/$(echo "$name" | sed 's/[+.]/[&]/g')\"?;" "$file" && is_attached; }

move() {
	if is_attached; then
		[ "$(disk_states)" = UpToDate/UpToDate ] || { echo "the copies of $name are $(disk_states): nothing was changed" >&2 && return 1; }
		drbdsetup detach "$minor" || return
	fi
	for old in $(lvs --noheadings -o lv_full_name); do
		[ "${old#hapair*/}" != "$name" ] || [ "$old" = "$group/$name" ] || lvrename -q "${old%/*}" "$name" "_moved+$name" || return
	done
	# The copy keeps the file's mode, which protects DRBD's secret.
	cp -p "$file" "$file.new" &&
		sed -i -E "s#/dev/hapair[^/]*/($(echo "$name" | sed 's/[+.]/[&]/g')\"?;)#/dev/$group/\1#" "$file.new" &&
		sync "$file.new" && mv "$file.new" "$file" && sync "${file%/*}" || return
	lvs "$group/$name" >/dev/null 2>&1 || lvcreate -q -y -V "${bytes}b" --thinpool "$group/pool" -n "$name" --addtag hapair-new || return
	if lvs --noheadings -o lv_tags "$group/$name" | grep -qw hapair-new; then
		drbdadm create-md --force "$resource/$number" </dev/null && lvchange -q --deltag hapair-new "$group/$name" || return
	fi
	drbdadm attach "$resource/$number"
}

# each COMMAND ARGUMENTS...: runs the command for each volume that has not moved yet.
each() {
	command=$1 resource=$2 group=$3 file=/etc/drbd.d/$2.res
	shift 3
	while [ $# -ge 4 ]; do
		number=$1 minor=$2 name=$3 bytes=$4
		is_moved || $command || return
		shift 4
	done
}

apply() {
	trap '' HUP
	each move "$@"
}

check() { each false "$@"; }
