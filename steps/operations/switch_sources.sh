# Comes after next_release.sh. Makes apt's sources name the suite $2 instead of $1. The old ones are kept in /var/lib/hapair/sources-$1.
apply() {
	kept=/var/lib/hapair/sources-$1
	mkdir -p "$kept"
	for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources; do
		grep -qsw "$1" "$file" || continue
		[ -e "$kept/${file##*/}" ] || cp -p "$file" "$kept/" || exit 1
		real=$(readlink -f "$file")
		cp -p "$real" "$real.dpkg-new" && switched "$1" "$2" "$real" >"$real.dpkg-new" && sync "$real.dpkg-new" && mv "$real.dpkg-new" "$real" || exit 1
	done
	apt-get -q -o APT::Update::Error-Mode=any update >&2 && : >"$kept/switched" && sync
}

check() {
	[ -e "/var/lib/hapair/sources-$1/switched" ]
}
