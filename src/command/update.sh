# shellcheck shell=sh
# What an update would do here: "begun NOTE" if one is unfinished, "broken" if dpkg has work left, and apt's lines "Inst ...".
# Current package lists are fetched into a folder that is thrown away, so nothing changes.
[ ! -s /var/lib/hapair/update ] || sed 's/^/begun /' /var/lib/hapair/update
[ -z "$(dpkg --audit)" ] || echo broken
lists=$(mktemp -d) || exit 1
trap 'rm -rf "$lists"' EXIT
cp -a /var/lib/apt/lists/. "$lists" && chmod 755 "$lists" || exit 1
set -- -q -o "Dir::State::Lists=$lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=
apt-get "$@" -o APT::Update::Error-Mode=any update >/dev/null && apt-get "$@" --simulate --with-new-pkgs upgrade
