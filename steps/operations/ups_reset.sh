# shellcheck shell=sh
# Resets this node, whose cluster would hold up a reboot. It then waits for the mains.
apply() {
	: >/var/lib/hapair/ups-left || exit 1
	# On a full disk, the empty file will do.
	echo reboot >/var/lib/hapair/ups-left
	sync /var/lib/hapair/ups-left /var/lib/hapair || exit 1
	# The sync may hang on a frozen mirror.
	systemd-run --quiet --collect --unit hapair-ups-leave sh -c \
		'sleep 5; sync -f / /var & sleep 3; { sleep 20; echo b >/proc/sysrq-trigger; } & systemctl reboot --force --force; wait' &&
		: >/run/hapair-ups-leaving
}

check() { [ -e /run/hapair-ups-leaving ]; }
