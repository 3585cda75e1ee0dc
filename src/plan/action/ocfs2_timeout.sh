# shellcheck shell=sh
# `write FILE THRESHOLD` on each node, and then `restart` on one.
set -eu
if [ "$1" = write ]; then
	echo "O2CB_HEARTBEAT_THRESHOLD=$3" >"$2.new"
	sync "$2.new"
	mv "$2.new" "$2"
	exec sync "${2%/*}"
fi
# The ban expires, so that O2CB starts again even if this node loses its power.
until=$(date -u -d '+5 minutes' '+%F %TZ')
cibadmin -M -c -o constraints --xml-text "<rsc_location id=\"hapair-o2cb-restart\" rsc=\"o2cb-clone\">
	<rule id=\"hapair-o2cb-restart-rule\" score=\"-INFINITY\">
	<date_expression id=\"hapair-o2cb-restart-end\" operation=\"lt\" end=\"$until\"/></rule></rsc_location>"
crm_resource --wait --timeout=280s || :
cibadmin -D -o constraints --xml-text '<rsc_location id="hapair-o2cb-restart"/>'
crm_resource --wait --timeout=400s
