# Puts the node $1 into standby, in a way that outlasts a reboot.
apply() {
	crm_attribute --node "$1" --name standby --lifetime forever --update on
}

check() {
	[ "$(crm_attribute --node "$1" --name standby --lifetime forever --query --quiet 2>/dev/null)" = on ]
}
