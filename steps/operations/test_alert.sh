# Sends a test message from this node. $1 tells this run from others.
apply() {
	[ -x /usr/local/sbin/hapair-alerts ] || { echo "the alerts are not set up here; run hapair install" >&2; exit 1; }
	/usr/local/sbin/hapair-alerts send && mkdir -p /run/hapair && echo "$1" >/run/hapair/alert-sent
}

check() {
	grep -qsxF "$1" /run/hapair/alert-sent
}
