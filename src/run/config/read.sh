# shellcheck shell=sh
# The configuration on this node: "node NAME", and "revision NAME" for each revision, oldest first. The line after a name is its file:
# with $1 = all for each of them, otherwise for the last one.
if [ -r /var/lib/hapair/record ]; then
	while IFS='=' read -r key value; do [ "$key" != node ] || echo "node $value"; done </var/lib/hapair/record
fi
last=
for file in /etc/hapair/config/[0-9]*.json; do
	[ -e "$file" ] || continue
	last=$file name=${file##*/}
	printf '\nrevision %s\n' "${name%.json}"
	[ "$1" != all ] || cat "$file"
done
[ "$1" = all ] || [ -z "$last" ] || cat "$last"
