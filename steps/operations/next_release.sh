# Comes after apt.sh, for an upgrade to the next release. That has to remove packages.
# shellcheck disable=SC2034
UPGRADE='--no-install-recommends dist-upgrade'

# with_sources OLD NEW COMMAND...: runs it with the package lists of the suite NEW, and leaves the node's own sources as they are.
with_sources() {
	staged=$(mktemp -d) || exit 1
	trap 'rm -rf "$staged"' EXIT
	mkdir -p "$staged/sources.list.d" "$staged/lists/partial" && chmod -R 755 "$staged" && : >"$staged/sources.list" || exit 1
	for file in /etc/apt/sources.list /etc/apt/sources.list.d/*; do
		[ ! -f "$file" ] || sed "s/\\b$1\\b/$2/g" "$file" >"$staged/${file#/etc/apt/}"
	done
	shift 2
	APT="$APT -o Dir::Etc::SourceList=$staged/sources.list -o Dir::Etc::SourceParts=$staged/sources.list.d -o Dir::State::Lists=$staged/lists"
	APT="$APT -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache="
	# shellcheck disable=SC2086
	apt-get $APT -o APT::Update::Error-Mode=any update >/dev/null && "$@"
}
