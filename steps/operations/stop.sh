# Comes after locate.sh. Shuts the VM $1 down, and keeps it off.
apply() {
	crm_resource --resource "$1" --meta --set-parameter target-role --parameter-value Stopped
}

check() {
	runs_on "$1" "" && [ "$(crm_resource --resource "$1" --meta --get-parameter target-role)" = Stopped ]
}
