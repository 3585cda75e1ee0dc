# shellcheck shell=sh
# apt's sources in both formats, without comments and disabled entries.
active_sources() {
	for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources; do
		[ ! -f "$file" ] || set -- "$@" "$file"
	done
	perl -00 -ne 's/#.*//g; print "$_\n" unless /^Enabled:\s*(no|false|0)/im' "$@" /dev/null
}

# Whether there is a DVD among them, or nothing that could be Debian itself. Vendors have a suite `stable` too.
sources_are_unfit() (
	sources=$(active_sources)
	case $sources in *cdrom:*) return 0 ;; esac
	[ -e /etc/os-release ] && [ ! -e /var/lib/hapair/sources-replaced ] || return 1
	# shellcheck source=/dev/null
	. /etc/os-release
	case "$sources " in *[[:space:]]"${VERSION_CODENAME-}"[[:space:]]* | *' ./'*) return 1 ;; esac
	[ "$ID" = debian ] && ! grep -qsx 'Label: Debian' /var/lib/apt/lists/*Release
)
