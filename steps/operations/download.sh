# Comes after apt.sh and room.sh. Fetches the packages, so that no node waits for a mirror while it is drained. $1 tells this run from others.
apply() {
	apt-get -q -o APT::Update::Error-Mode=any update >&2 && upgrade --download-only >&2 && has_room || exit 1
	mkdir -p /run/hapair && echo "$1" >/run/hapair/downloaded
}

check() {
	grep -qsxF "$1" /run/hapair/downloaded
}
