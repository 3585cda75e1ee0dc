# shellcheck shell=sh
# Takes back address_try.sh, once the answer has got out.
undo=/run/hapair-address-trial

apply() {
	systemctl stop hapair-address-trial.timer 2>/dev/null
	systemd-run --quiet --collect sh -c "sleep 1; sh $undo; rm $undo"
}

check() { [ ! -e $undo ]; }
