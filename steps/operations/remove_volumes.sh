# Removes logical volumes, each given as GROUP/NAME.
apply() {
	export LVM_SUPPRESS_FD_WARNINGS=1
	for volume; do
		# A backup that has just ended may be removing it too.
		! lvs "$volume" >/dev/null 2>&1 || lvremove -q -y "$volume" || ! lvs "$volume" >/dev/null 2>&1 || exit 1
	done
}

check() {
	export LVM_SUPPRESS_FD_WARNINGS=1
	for volume; do ! lvs "$volume" >/dev/null 2>&1 || exit 1; done
}
