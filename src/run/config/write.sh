# shellcheck shell=sh
# Adds the revision $1, which follows $2 (empty for the first) and has $3 bytes, from standard input. One rename makes it count.
# With $2 = in-place it replaces the file of an earlier one.
set -e
folder=/etc/hapair/config
mkdir -p /etc/hapair
umask 077
mkdir -p $folder
last=
for file in "$folder"/[0-9]*.json; do
	name=${file##*/}
	# A damaged copy of it is replaced.
	if [ -e "$file" ] && [ "$name" != "$1.json" ]; then last=${name%.json}; fi
done
new=$folder/.new
[ "$2" != in-place ] || last=$2 new=$folder/.replacing-$$
[ "$last" = "$2" ] || { echo "its last revision is ${last:-none}, not ${2:-none}" >&2; exit 1; }
trap 'rm -f "$new"' EXIT
cat >"$new"
# A connection that breaks looks like the end of the input.
[ "$(wc -c <"$new")" -eq "$3" ] || { echo "only a part of it has arrived" >&2; exit 1; }
sync "$new"
mv -f "$new" "$folder/$1.json"
sync $folder /etc/hapair /etc
