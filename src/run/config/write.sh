# shellcheck shell=sh
# Adds the revision $1, which follows $2 (empty for the first) and has $3 bytes, from standard input. One rename makes it count.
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
[ "$last" = "$2" ] || { echo "its last revision is ${last:-none}, not ${2:-none}" >&2; exit 1; }
trap 'rm -f "$folder/.new"' EXIT
cat >$folder/.new
# A connection that breaks looks like the end of the input.
[ "$(wc -c <$folder/.new)" -eq "$3" ] || { echo "only a part of it has arrived" >&2; exit 1; }
sync $folder/.new
mv -f $folder/.new "$folder/$1.json"
sync $folder /etc/hapair /etc
