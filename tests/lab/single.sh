# shellcheck shell=sh disable=SC2016,SC2154
# For scenarios that begin on one server.

comes_later() { is_here && sed -i 's/^  - name: node2$/&\n    later: true/; s/{ name: node2,/& later: true,/' "$answers"; }
is_here() { sed -i '/^    later: true$/d; s/ later: true,//' "$answers"; }

# Its only problem is that it is alone, and it is as the answers say.
is_alone() { ! try status && grep -q 'works on one node; nothing is redundant' "$work/said" && grep -q 'answers: none' "$work/said"; }
await_alone() { (within 300 "the node" is_alone) || fail "$(cat "$work/said")"; }

has_booted() { on "$1" 'systemctl is-system-running --wait >/dev/null; :' 2>/dev/null; }

# reinstall NODE: hapair has never seen that machine.
reinstall() {
	for verb in power-off replace-machine power-on; do switch "$verb $1"; done
	forget
	within 240 "the new machine" has_booted "$1"
}

# Fails at the moment at which node2 has a copy, and the cluster would not fence.
has_no_unfenced_copy() {
	! on 2 'ls /etc/drbd.d/vm-*.res' >/dev/null 2>&1 || [ "$(on 1 'crm_attribute --name stonith-enabled --query --quiet')" = true ] ||
		fail "node2 has a copy, and fencing is off"
}

# join GUEST...: killed in each phase. None of the guests is restarted.
join() {
	boots() { for guest; do guest_boot "$guest"; done; }
	before_join=$(boots "$@")
	is_here
	refused 'has not finished joining' vm add early --bridge none
	for phase in 'done.*that the second node joins' 'done.*fencing by IPMI' 'done.*create the thin volumes' 'done.*the turn of node1'; do
		kill_at "$phase" install
		has_no_unfenced_copy
	done
	hapair install
	said 'node2 has joined node1'
	forget
	within 300 "a healthy pair" is_healthy
	[ "$(in_status 'map { $_->{state} } @{ $_->{fencing}{proved} }' | xargs)" = 'proved proved' ] || fail "a proof is missing"
	[ "$(boots "$@")" = "$before_join" ] || fail "a guest was restarted"
	shown "node2 has joined, both nodes were fenced, and no guest was restarted"
	comes_later
	refused 'has joined already' install
	is_here
}
