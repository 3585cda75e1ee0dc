# Sets whether the cluster moves the VMs after $1 live ($1: true), or stops and starts them (false).
apply() {
	value=$1
	shift
	for vm; do crm_resource --resource "$vm" --meta --set-parameter allow-migrate --parameter-value "$value" || exit 1; done
}

check() {
	value=$1
	shift
	for vm; do [ "$(crm_resource --resource "$vm" --meta --get-parameter allow-migrate 2>/dev/null)" = "$value" ] || exit 1; done
}
