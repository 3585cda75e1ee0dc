# shellcheck shell=sh
# Deletes the volumes that move_volume.sh has left behind. Arguments: NUMBER MINOR NAME BYTES of each volume.
export LVM_SUPPRESS_FD_WARNINGS=1

left_behind() {
	for volume in $(lvs --noheadings -o lv_full_name); do
		for word; do [ "${volume#hapair*/}" != "_moved+$word" ] || echo "$volume"; done
	done
}

apply() {
	for volume in $(left_behind "$@"); do lvremove -q -y "$volume" || exit; done
}

check() { [ -z "$(left_behind "$@")" ]; }
