# shellcheck shell=sh
# What both recoveries need. An action is a function NAME, which may be repeated, and a read-only function NAME_done with the same
# arguments.

fail() {
	echo "$*" >&2
	exit 1
}

# retry SECONDS COMMAND...
retry() {
	deadline=$(($(uptime_seconds) + $1))
	shift
	until "$@"; do
		[ "$(uptime_seconds)" -lt "$deadline" ] || return 1
		sleep 1
	done
}

cib_has() { cibadmin -Q --xpath "$1" >/dev/null 2>&1; }
has_constraint() { cib_has "//rsc_location[@id='$1']"; }
set_constraint() { cibadmin --modify --allow-create -o constraints --xml-text "$1"; }
has_controller() { crm_mon -1 --output-as=xml 2>/dev/null | grep -q '<current_dc.* present="true"'; }

# Prints the nodes on which the cluster resource $1 runs; fails if the cluster does not answer.
hosts() {
	crm_resource --resource "$1" --locate --quiet 2>/dev/null
}

is_up() { drbdadm role "$1" 2>/dev/null | grep -qE '^(Primary|Secondary)'; }
is_connected() { drbdadm cstate "$1" 2>/dev/null | grep -qE '^(Connected|Established|Sync|PausedSync|Verify)'; }
bring_up() { is_up "$1" || { modprobe drbd && drbdadm up "$1"; }; }

# Whether "OWN/PEER" of every volume of the resource $1 begins with the pattern $2.
disks_are() {
	disks=$(drbdadm dstate "$1" 2>/dev/null) && ! printf '%s\n' "$disks" | grep -qvE "^($2)"
}

# With `start: script`; $1 is the mount point.
mount_shared() {
	grep -qF " $1 ocfs2 " /proc/mounts || systemctl restart mountdrbd || return
	systemctl start corosync pacemaker && retry 300 has_controller
}
mount_shared_done() { grep -qF " $1 ocfs2 " /proc/mounts && has_controller; }

shows_failure() { grep -qE "<failure.* op_key=\"$1_(start|stop|promote|demote|monitor|migrate)_"; }
has_failed() { crm_mon -1 --output-as=xml | shows_failure "$1"; }

# The arguments are cluster resources. A start that began before the recovery may still fail, so one cleanup is not enough.
start_resources() {
	while_waiting
	for _ in 1 2 3; do
		for id; do
			if has_failed "$id"; then crm_resource --cleanup --resource "$id" || return; fi
		done
		retry 240 started_or_failed "$@"
		if start_resources_done "$@"; then return 0; fi
	done
	fail "the cluster does not start all of: $*. \`hapair status\` says why"
}
start_resources_done() {
	state=$(crm_mon -1 --inactive --output-as=xml) || return 1
	for id; do
		# A VM that is not in the CIB, or was stopped on request, stays off.
		instances=$(printf '%s\n' "$state" | grep '<resource ' | grep -F " id=\"$id\"") || continue
		printf '%s\n' "$instances" | grep -qE ' role="(Started|Promoted|Master)"| target_role="Stopped"' || return 1
		if printf '%s\n' "$state" | shows_failure "$id"; then return 1; fi
	done
}
# A recovery may redefine this.
while_waiting() { :; }
started_or_failed() {
	while_waiting
	state=$(crm_mon -1 --output-as=xml)
	for id; do
		if printf '%s\n' "$state" | shows_failure "$id"; then return 0; fi
	done
	start_resources_done "$@"
}

# Not the time of day, which may be set meanwhile.
uptime_seconds() { read -r up _ </proc/uptime && echo "${up%.*}"; }
