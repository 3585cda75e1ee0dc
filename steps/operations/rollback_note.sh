# Notes the stage $2 of a rollback of the VM $1, for its agent. $3 is the last stage, which is never taken back.
apply() {
	mkdir -p /var/lib/hapair && printf '%s\n' "$2" >"/var/lib/hapair/rollback-$1" && sync
}

check() {
	grep -qxF -e "$2" -e "$3" "/var/lib/hapair/rollback-$1" 2>/dev/null
}
