# Whether the packages that are missing are available. Changes nothing on the node: what apt downloads goes to a folder that
# is removed afterwards.
# $1 mirror ("" for the node's own sources)  $2... names; a|b means that one of them is enough
# prints: missing NAME, security none (the mirror's release has no updates), fetch WHY, candidate NAME VERSION, none NAME, lists old|fresh
set -u
mirror=$1
shift
export LC_ALL=C
missing=
for name; do
	there=
	for one in $(IFS='|'; echo $name); do
		case $(dpkg-query -W -f '${Status}' "$one" 2>/dev/null) in *' ok installed') there=yes ;; esac
	done
	[ -n "$there" ] || missing="$missing ${name%%|*}"
done
[ -n "$missing" ] || exit 0
for name in $missing; do echo "missing $name"; done
command -v apt-get >/dev/null 2>&1 || exit 0
t=$(mktemp -d) || exit 1
trap 'rm -rf "$t"' EXIT
trap 'exit 143' INT TERM HUP
mkdir -p "$t/lists/partial" "$t/cache/archives/partial"
where="-o Dir::State::lists=$t/lists -o Dir::Cache=$t/cache"
if [ -n "$mirror" ]; then
	# The same function writes the sources in the install. It comes from packages/mirror.sh, which precedes this script.
	mirror_sources "$mirror" >"$t/sources.list"
	case $mirror in
	*" "*) ;;
	*) grep -q -e '-security ' "$t/sources.list" || echo "security none" ;;
	esac
	where="$where -o Dir::Etc::SourceList=$t/sources.list -o Dir::Etc::SourceParts=-"
fi
update() {
	apt-get -q $where -o Debug::NoLocking=1 -o APT::Sandbox::User=root -o Acquire::Retries=1 -o Acquire::http::Timeout=10 \
		-o Acquire::https::Timeout=10 -o Acquire::Languages=none -o Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false \
		-o Acquire::IndexTargets::deb::Contents-deb::DefaultEnabled=false "$@" update 2>&1 >/dev/null | grep -E '^[EW]: ' | while read -r line; do
		case $line in
		*'Failed to fetch'* | *'GPG error'* | 'E: '*) echo "fetch ${line#?: }" ;;
		esac
	done
}
policy() {
	apt-cache "$@" policy $missing 2>/dev/null | while read -r key value _; do
		case $key in
		Candidate:) [ "$value" = '(none)' ] || echo "candidate $name $value" ;;
		*:) [ -n "$value" ] || name=${key%:} ;;
		esac
	done
}
found=
if [ -z "$mirror" ]; then
	found=$(policy)
	all=yes
	for name in $missing; do
		case "
$found
" in *"
candidate $name "*) ;; *) all= ;; esac
	done
	if [ -n "$all" ]; then
		# A node that was installed from hapair's image has the packages in apt's cache, and needs no source.
		# The words are package names.
		# shellcheck disable=SC2086
		if uris=$(apt-get -qq --no-install-recommends --print-uris install $missing 2>/dev/null) && [ -z "$uris" ]; then
			printf 'lists old\n%s\n' "$found"
			exit 0
		fi
		# Fetch only the signed Release files: this shows that the sources answer and are authentic.
		update -o Acquire::IndexTargets::deb::Packages::DefaultEnabled=false \
			-o Acquire::IndexTargets::deb-src::Sources::DefaultEnabled=false
		echo "lists old"
		printf '%s\n' "$found"
		exit 0
	fi
fi
update
echo "lists fresh"
policy $where
exit 0
