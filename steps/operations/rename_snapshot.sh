# shellcheck shell=sh
# Gives the snapshot $2 of the VM $1 the label $3. The peer has taken another snapshot $2 while it could not see this one.
export LVM_SUPPRESS_FD_WARNINGS=1

apply() {
	for volume in $(lvs --noheadings -o lv_full_name); do
		name=${volume#hapair*/}
		case $name in "$1+$2" | "$1+$2+"*) lvrename -q "${volume%/*}" "$name" "$1+$3${name#"$1+$2"}" || exit 1 ;; esac
	done
}

check() { ! lvs --noheadings -o lv_full_name | sed -n 's|^ *hapair[^/]*\(/.*\)|\1+|p' | grep -qF "/$1+$2+"; }
