# Lets the cluster run the VM $1.
apply() {
	crm_resource --resource "$1" --meta --set-parameter target-role --parameter-value Started
}

check() {
	[ "$(crm_resource --resource "$1" --meta --get-parameter target-role 2>/dev/null)" != Stopped ]
}
