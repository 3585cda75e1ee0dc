# Comes after apt.sh. Installs what was downloaded, in a unit of its own: neither a broken connection nor the end of hapair stops dpkg.
apply() {
	while systemctl is-active --quiet hapair-upgrade; do sleep 2; done
	log=/var/log/hapair-upgrade.log
	systemd-run --quiet --wait --collect --unit hapair-upgrade -p "StandardOutput=truncate:$log" \
		-E LC_ALL -E DEBIAN_FRONTEND -E UCF_FORCE_CONFFOLD -E NEEDRESTART_SUSPEND -E APT_LISTCHANGES_FRONTEND \
		sh -c "dpkg --force-confdef --force-confold --configure -a; apt-get $UPGRADE" && return
	tail -n 9 $log >&2
	echo "all of it is in $log; the node stays in standby, and its peer is left alone" >&2
	exit 1
}

check() {
	! systemctl is-active --quiet hapair-upgrade && [ -z "$(dpkg --audit)" ] || exit 1
	left=$(upgrade --simulate) && ! printf '%s\n' "$left" | grep -q '^Inst '
}
