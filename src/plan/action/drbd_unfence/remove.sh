# shellcheck shell=sh
# $1 DRBD resource, $2 id of the constraint. Checks once more: after a new loss of the link the ban is needed.
state=$(drbdadm dstate "$1") || exit 1
[ "$state" = UpToDate/UpToDate ] || { echo "$1 is $state: the constraint $2 stays" >&2; exit 1; }
exec cibadmin -D -o constraints --xml-text "<rsc_location id=\"$2\"/>"
