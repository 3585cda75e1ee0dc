# Ends the standby of the node $1, also one that was set only until its next reboot.
apply() {
	for lifetime in forever reboot; do
		crm_attribute --node "$1" --name standby --lifetime $lifetime --delete || exit 1
	done
	crm_attribute --node "$1" --name hapair-drained --lifetime forever --delete
}

check() {
	for lifetime in forever reboot; do
		value=$(crm_attribute --node "$1" --name standby --lifetime $lifetime --query --quiet --default off) || exit 1
		case $value in '' | off | '(null)') ;; *) exit 1 ;; esac
	done
}
