# Tells the cluster to stop the VM $1, and does not wait for that.
apply() {
	crm_resource --resource "$1" --meta --set-parameter target-role --parameter-value Stopped
}

check() {
	[ "$(crm_resource --resource "$1" --meta --get-parameter target-role)" = Stopped ]
}
