# Writes everything to disk before the power is cut. $1 tells this run from others.
apply() {
	sync
	# GRUB does not replay a journal, and only a freeze empties that. FIFREEZE and FITHAW come from one process: a second one might not
	# start on a frozen root.
	perl -e 'open(my $boot, "<", "/boot") or exit; ioctl($boot, 0xC0045877, 0) and ioctl($boot, 0xC0045878, 0)' || exit 1
	mkdir -p /run/hapair && echo "$1" >/run/hapair/flushed
}

check() {
	grep -qsxF "$1" /run/hapair/flushed
}
