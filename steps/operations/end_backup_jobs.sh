# shellcheck shell=sh
# Ends this node's backups, restores and verifies while they can still release their guest and remove their snapshots. With OCFS2, one that
# kept the shared mount busy would get the node fenced. $1 tells this run from others.
done=/run/hapair-backup-jobs-ended

apply() {
	# A UPS can't wait for a job that does not end.
	timeout 60 systemctl stop 'hapair-backup*.service'
	echo "$1" >$done
}

check() {
	grep -qsxF "$1" $done
}
