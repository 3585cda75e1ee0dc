# Comes after apt.sh. Installs what was downloaded, in a unit of its own: neither a broken connection nor the end of hapair stops dpkg.
# "$@" are further packages, for the next release.
unit=hapair-upgrade.service

# Not `systemd-run --wait`, which loses its connection when systemd itself is upgraded.
wait_for_unit() { while [ -L /run/systemd/units/invocation:$unit ]; do sleep 2; done; }

apply() {
	wait_for_unit
	log=/var/log/hapair-upgrade.log
	rm -f /run/hapair-upgraded
	systemd-run --quiet --collect --unit $unit -p Type=exec -p "StandardOutput=truncate:$log" \
		-E LC_ALL -E DEBIAN_FRONTEND -E UCF_FORCE_CONFFOLD -E NEEDRESTART_SUSPEND -E APT_LISTCHANGES_FRONTEND \
		sh -c "dpkg --force-confdef --force-confold --configure -a; apt-get $APT --no-remove --fix-broken install;
			apt-get $APT $UPGRADE $* && : >/run/hapair-upgraded" || exit 1
	wait_for_unit
	[ ! -e /run/hapair-upgraded ] || return 0
	tail -n 9 $log >&2
	echo "all of it is in $log; the node stays in standby, and its peer is left alone" >&2
	exit 1
}

check() {
	[ ! -L /run/systemd/units/invocation:$unit ] && [ -z "$(dpkg --audit)" ] || exit 1
	left=$(upgrade --simulate "$@") && ! printf '%s\n' "$left" | grep -q '^Inst '
}
