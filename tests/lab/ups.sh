# shellcheck shell=sh disable=SC2016,SC2034,SC2154
# For a scenario to source: NUT's dummy-ups, which says what a file on the node with its cable has. The pair keeps it afterwards.

# Seconds of a battery that is low for the lab's guests.
low=300

# ups NODE STATUS RUNTIME
ups() {
	on "$1" "printf '%s\n' 'ups.status: $2' 'battery.runtime: $3' 'battery.charge: $(($3 / 36))' >/srv/new &&
		chmod 644 /srv/new && sync /srv/new && mv /srv/new /srv/ups.dev && sync /srv" </dev/null
}
mains() { ups "$1" OL 3600; }

# use_ups shared|each
use_ups() {
	dummy='driver: dummy-ups, port: /srv/ups.dev'
	if [ "$1" = shared ]; then wanted="[{ $dummy }]"; else wanted="[{ feeds: node1, $dummy }, { feeds: node2, $dummy }]"; fi
	mains 1 && mains 2
	! grep -qxF "ups: $wanted" "$answers" || return 0
	section ups "$wanted"
	hapair install
}

reports() { in_status 'map { $_->{name} } @{ $_->{troubles} }' | grep -qx "$1"; }
is_held() { on 1 'grep -q hapair-ups-hold /var/lib/pacemaker/cib/cib.xml'; }
has_no_guest() { on "$1" '! grep -q Primary /proc/drbd'; }

# Without any command.
comes_back() { pause=10 within 900 "a healthy pair" is_healthy; }

# mains_after_boot NODE: its file can only be changed while it is on.
mains_after_boot() {
	forget
	within 600 "node$1 to be switched on" is_up "$1"
	mains "$1"
}
