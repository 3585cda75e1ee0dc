# Puts the node $1 into standby, in a way that outlasts a reboot.
standby() {
	# The alerts keep quiet for some hours from then.
	crm_attribute --node "$1" --name hapair-drained --lifetime forever --update "$(date +%s)" &&
		crm_attribute --node "$1" --name standby --lifetime forever --update on
}

apply() { standby "$1"; }

check() {
	[ "$(crm_attribute --node "$1" --name standby --lifetime forever --query --quiet 2>/dev/null)" = on ]
}
