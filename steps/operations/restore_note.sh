# Notes the stage $2 of a restore of the VM $1, for its agent and for a run that continues it; without a stage, removes the note.
apply() {
	note=/var/lib/hapair/restore-$1
	if [ $# = 1 ]; then rm -f "$note"; else printf '%s\n' "$2" >"$note"; fi && sync
}

check() {
	if [ $# = 1 ]; then [ ! -e "/var/lib/hapair/restore-$1" ]; else grep -qsxF "$2" "/var/lib/hapair/restore-$1"; fi
}
