# shellcheck shell=sh
# `read PATH`: the builds of hapair's package and of the copy at PATH, and which build was found not to run here.
# `write PATH BUILD BYTES`: the program is on standard input. A copy that does not run never replaces one that does.
unfit=/var/lib/hapair/program-unfit
# What does not run on this release may run on the next.
while IFS='=' read -r key value; do [ "$key" != VERSION_ID ] || release=$value; done </etc/os-release
if [ "$1" = read ]; then
	[ ! -x /usr/bin/hapair ] || echo "package $(/usr/bin/hapair build 2>/dev/null)"
	[ ! -x "$2" ] || echo "copy $("$2" build 2>/dev/null)"
	[ ! -r $unfit ] || { { read -r why && read -r there build; } <$unfit && [ "$there" = "on${release-}" ] && printf 'unfit %s\nwhy %s\n' "$build" "$why"; }
	exit 0
fi
set -e
new=${2%/*}/.hapair.new
trap 'rm -f "$new"' EXIT
mkdir -p "${2%/*}"
cat >"$new"
[ "$(wc -c <"$new")" -eq "$4" ] || { echo "only a part of the program has arrived" >&2; exit 1; }
chmod 755 "$new"
if said=$("$new" build 2>&1) && [ "$said" = "$3" ]; then
	[ -e "$2" ] || : >/var/lib/hapair/program-copied
	sync "$new"
	mv -f "$new" "$2"
	rm -f $unfit
else
	why=$(printf '%s\n' "$said" | sed -n "1{s|$new: ||g;s| (required by .*||;p}" | tr -cd '[:print:]')
	printf '%s\non%s %s\n' "${why:-it ends without a message}" "${release-}" "$3" >$unfit
fi
