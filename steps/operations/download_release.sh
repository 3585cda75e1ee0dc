# Comes after next_release.sh. Fetches the packages of the suite $3, which follows $2, and the packages after them. $1 tells this run
# from others.
apply() {
	run=$1 old=$2 new=$3
	shift 3
	with_sources "$old" "$new" upgrade --download-only "$@" >&2 || exit 1
	mkdir -p /run/hapair && echo "$run" >/run/hapair/downloaded
}

check() {
	grep -qsxF "$1" /run/hapair/downloaded
}
