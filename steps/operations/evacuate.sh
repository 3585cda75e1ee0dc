# shellcheck shell=sh
# Comes after migrate.sh and standby.sh. Moves the VMs $3 from the node $1 to $2, one after the other. Only then does the node go into
# standby, which would stop a guest that can't leave.
apply() {
	begin_moving || exit 1
	banned='' renewed=$(date +%s) result=0
	for vm in $3; do
		if [ $(($(date +%s) - renewed)) -gt 900 ]; then
			for earlier in $banned; do ban "$earlier" "$1"; done
			renewed=$(date +%s)
		fi
		(runs_on "$vm" "$1") || continue
		banned="$banned $vm"
		migrate "$vm" "$2" "$1" || { result=1 && break; }
	done
	if [ $result = 0 ]; then standby "$1" || result=1; else echo "$1 is not in standby" >&2; fi
	# Only now, or a VM that prefers this node would come back.
	for vm in $banned; do unban "$vm" || result=1; done
	exit $result
}
