# The next stop of the VM $1 on this node does not begin with the power button: a guest would be cut off in the middle of its shutdown.
apply() {
	mkdir -p /run/hapair && : >"/run/hapair/no-button-$1"
}

check() {
	[ -e "/run/hapair/no-button-$1" ]
}
