# Notes that an update of this node has begun, with the text $1; without one, removes the note.
note=/var/lib/hapair/update

apply() {
	if [ $# = 0 ]; then rm -f $note; else printf '%s\n' "$1" >$note.new && sync $note.new && mv $note.new $note; fi && sync
}

check() {
	if [ $# = 0 ]; then [ ! -e $note ]; else [ -s $note ]; fi
}
