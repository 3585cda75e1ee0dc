# shellcheck shell=sh
# Checks that this node reaches the addresses "$@".
answers() { timeout 3 ping -q -c 1 "$1" >/dev/null 2>&1; }

apply() {
	for address; do answers "$address" || answers "$address" || { echo "$address does not answer from here" >&2; exit 1; }; done
}

check() { for address; do answers "$address" || exit 1; done; }
