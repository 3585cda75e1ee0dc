# shellcheck shell=sh
# Comes after migrate.sh. Moves the VM $1 to the node $2, away from $3. $4 tells this run from others.
apply() {
	begin_moving || exit 1
	migrate "$1" "$2" "$3"
	moved=$?
	# With failback it leaves again as soon as the ban is lifted, perhaps before the check.
	if runs_on "$1" "$2"; then echo "$4" >"/run/hapair/arrived-$1"; fi
	unban "$1" || exit 1
	exit $moved
}

check() {
	grep -qsxF "$4" "/run/hapair/arrived-$1" || runs_on "$1" "$2"
}
