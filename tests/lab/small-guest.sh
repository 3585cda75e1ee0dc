# shellcheck shell=sh disable=SC2154,SC2317
# The serial console of the small system that tests/guests/build makes. After lib.sh.

# console PROMPT [VM]: opens the console of that VM, or of `small`, and waits for the prompt.
console() {
	terminal "$program vm console ${2:-small} $options"
	within 120 "the console" shows 'Ctrl-] leaves it'
	prompts() { press Enter && sleep 3 && screen | tail -n 1 | grep -qF -e "$1"; }
	within 900 "the prompt \"$1\"" prompts "$1"
}

# Runs a command in the small guest, and waits until it has succeeded.
typed() {
	enter "clear; $1; echo \"status=\$?\""
	has_status() { screen | grep -q '^status=[0-9]'; }
	sleep 1
	pause=0.2 within 300 "$1" has_status
	shows status=0 || fail "in the guest: $1: $(screen)"
}
