# shellcheck shell=sh
# Checks that this node reaches the addresses "$@".
apply() {
	for address; do ping -q -c 1 -w 10 "$address" >/dev/null 2>&1 || { echo "$address does not answer from here" >&2; exit 1; }; done
}

check() { for address; do ping -q -c 1 -w 2 "$address" >/dev/null 2>&1 || exit 1; done; }
