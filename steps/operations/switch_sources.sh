# Makes apt's sources name the suite $2 instead of $1. The old ones are kept in /var/lib/hapair/sources-$1.
apply() {
	kept=/var/lib/hapair/sources-$1
	mkdir -p "$kept"
	for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources; do
		grep -qsw "$1" "$file" || continue
		cp -p "$file" "$kept/" && sed -i --follow-symlinks "s/\\b$1\\b/$2/g" "$file" || exit 1
	done
	apt-get -q -o APT::Update::Error-Mode=any update >&2 && : >"$kept/switched" && sync
}

check() {
	[ -e "/var/lib/hapair/sources-$1/switched" ]
}
