# shellcheck shell=sh
# Comes after as_primary.sh. $1 resource, $2 the number of the node that is right, $3 the hypervisor that runs the guest or `off`,
# $4 the revision of the record, $5 `true` for the shared mirror.
copies=/usr/local/sbin/hapair-copies

apply() {
	# The guest must not stay paused if hapair is killed.
	trap '' HUP PIPE
	if [ "$3.$5" = off.false ]; then as_primary "$1" $copies repair "$1" "$2" "$3" "$4"; else $copies repair "$1" "$2" "$3" "$4"; fi
}

check() { $copies is-repaired "$1" "$4" 2>/dev/null; }
