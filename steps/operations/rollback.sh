# Comes after as_primary.sh. Writes snapshots back: $1 VM, $2 note, $3 resource, $4 program that copies; then MINOR SNAPSHOT of each disk.
disks_back() {
	while [ $# -ge 2 ]; do
		[ -e "/dev/$2" ] || lvchange -q -K -a y "$2" || return 1
		read -r sectors <"/sys/block/drbd$1/size"
		perl -e "$copy" "/dev/$2" "/dev/drbd$1" "$((sectors * 512))" || return 1
		shift 2
	done
}

apply() {
	vm=$1 note=$2 mirror=$3 copy=$4
	shift 4
	as_primary "$mirror" disks_back "$@" || exit 1
	printf '%s\n' "$note" >"/var/lib/hapair/rollback-$vm" && sync
}

check() {
	grep -qxF "$2" "/var/lib/hapair/rollback-$1" 2>/dev/null
}
