# shellcheck shell=sh
# Comes after steps/operations/apt.sh and next_release.sh. What an update would do here: "begun NOTE" if one is unfinished, "release STAGE"
# during an upgrade to the next release, "broken" if dpkg has work left, and apt's lines "Inst ...", "Remv ..." and "Kept ...". With arguments, it is
# about that upgrade: the old suite, the new one, and further packages.
# Current package lists are fetched into a folder that is thrown away, so nothing changes.
[ ! -s /var/lib/hapair/update ] || sed 's/^/begun /' /var/lib/hapair/update
[ ! -s /var/lib/hapair/release ] || sed 's/^/release /' /var/lib/hapair/release
[ -z "$(dpkg --audit)" ] || echo broken
# In the middle of it apt may be unable to tell.
! grep -qsxE 'drained|booted' /var/lib/hapair/release || exit 0
if [ $# -gt 0 ]; then
	old=$1 new=$2
	shift 2
	with_sources "$old" "$new" upgrade --simulate "$@"
	exit
fi
lists=$(mktemp -d) || exit 1
trap 'rm -rf "$lists"' EXIT
cp -a /var/lib/apt/lists/. "$lists" && chmod 755 "$lists" || exit 1
set -- -q -o "Dir::State::Lists=$lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=
apt-get "$@" -o APT::Update::Error-Mode=any update >/dev/null || exit 1
# After a power cut it may refuse until dpkg has finished, which the node's turn sees to.
apt-get "$@" --simulate --with-new-pkgs upgrade || [ -s /var/lib/hapair/update ]
