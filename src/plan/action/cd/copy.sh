# shellcheck shell=sh
# Creates the CD $3 as a whole: `copy` or `move` of the file $2, or `peer` for the same path on the node $2.
set -e
umask 022
mkdir -p "${3%/*}"
trap 'rm -f "$3.new"' EXIT
case $1 in
copy) cat -- "$2" >"$3.new" ;;
move) mv -- "$2" "$3.new" ;;
peer) ssh -n -o BatchMode=yes -o ServerAliveInterval=15 "root@$2" cat "$3" >"$3.new" ;;
esac
chmod 644 "$3.new"
sync "$3.new"
mv "$3.new" "$3"
sync "${3%/*}"
