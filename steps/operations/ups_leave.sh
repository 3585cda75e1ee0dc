# shellcheck shell=sh
# Takes this node out of the pair with `systemctl $2`, once its peer $1 has promised to stay. Each node first says that it wants to
# leave, and only then asks, so never do both go.
leaving=/run/hapair-ups-leaving

apply() {
	: >$leaving
	ssh -n -o BatchMode=yes -o ConnectTimeout=10 "root@$1" "systemctl -q is-active hapair-ups && [ ! -e $leaving ] &&
		: >/var/lib/hapair/ups-peer-left && sync /var/lib/hapair" &&
		: >/var/lib/hapair/ups-left && { echo "$2" >/var/lib/hapair/ups-left; sync /var/lib/hapair/ups-left /var/lib/hapair; } &&
		systemd-run --quiet --collect --unit hapair-ups-leave sh -c "sleep 5; systemctl $2" && return
	rm -f $leaving
	echo "$1 does not answer, does not watch its UPS, or is leaving itself" >&2
	exit 1
}

check() { [ -e $leaving ] && [ -e /var/lib/hapair/ups-left ]; }
