# Stops every resource where it is: draining one node after the other would move the VMs first.
apply() {
	crm_attribute --name stop-all-resources --update true
}

give_up() {
	echo "$1" >&2
	exit 121
}

check() {
	if ! state=$(crm_mon -1 --output-as=xml 2>/dev/null); then
		systemctl is-active --quiet pacemaker || give_up "it has left the cluster"
		exit 1
	fi
	# Nothing stops before the fencing, which may never succeed.
	case $state in *' unclean="true"'*) give_up "the cluster has lost a node" ;; esac
	case $state in *' active="true"'* | *' pending="S'* | *' pending="M'*) exit 1 ;; esac
	case $state in *' stop-all-resources="true"'*) exit 0 ;; esac
	# Or hold.sh has taken over.
	! printf '%s\n' "$state" | grep ' online="true"' | grep -q ' standby="false"'
}
