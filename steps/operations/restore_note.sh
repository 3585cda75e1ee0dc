# Notes the stage $2 of a restore of the VM $1, for its agent and for a run that continues it; without a stage, removes the note.
apply() {
	note=/var/lib/hapair/restore-$1
	# Only the note keeps a backup from expiring, and it may have done so while the user was asked to confirm.
	case ${2-}${MISSED-} in *' begun' | *' begun --copy')
		case $2 in *--copy) restic=restic_copy ;; *) restic=restic ;; esac
		if PATIENCE=20 /usr/local/sbin/hapair-backup $restic --no-lock cat snapshot "${2%% *}" 2>&1 | grep -q 'no matching ID'; then
			echo "the backup ${2%% *} has just expired, and nothing was written; hapair backup list shows the others" >&2
			return 1
		fi
		;;
	esac
	if [ $# = 1 ]; then rm -f "$note"; else printf '%s\n' "$2" >"$note"; fi && sync
}

check() {
	if [ $# = 1 ]; then [ ! -e "/var/lib/hapair/restore-$1" ]; else grep -qsxF "$2" "/var/lib/hapair/restore-$1"; fi
}
