# Notes in the file $1 how far an update of this node is, with the text $2; without one, removes the notes.
apply() {
	if [ $# = 0 ]; then
		rm -f /var/lib/hapair/release /var/lib/hapair/update
	else
		note=/var/lib/hapair/$1
		printf '%s\n' "$2" >"$note.new" && sync "$note.new" && mv "$note.new" "$note"
	fi && sync
}

check() {
	if [ $# = 0 ]; then [ ! -e /var/lib/hapair/update ] && [ ! -e /var/lib/hapair/release ]; else grep -qsxF "$2" "/var/lib/hapair/$1"; fi
}
