# Stops every resource where it is: draining one node after the other would move the VMs first.
apply() {
	crm_attribute --name stop-all-resources --update true
}

check() {
	state=$(crm_mon -1 --output-as=xml) || exit 1
	case $state in *' active="true"'* | *' pending="S'* | *' pending="M'*) exit 1 ;; esac
	case $state in *' stop-all-resources="true"'*) exit 0 ;; esac
	# Or hold.sh has taken over.
	! printf '%s\n' "$state" | grep ' online="true"' | grep -q ' standby="false"'
}
