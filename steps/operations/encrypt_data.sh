# shellcheck shell=sh
# Waits for hapair-encrypt.service, which goes on if hapair or the node is interrupted.

check() { ! hapair-crypt state | grep -q '^converting '; }

apply() {
	systemctl start hapair-encrypt || exit
	while systemctl is-active --quiet hapair-encrypt; do sleep 2; done
	check || { journalctl -q -u hapair-encrypt -n 5 -o cat >&2 && exit 1; }
}

# Prints the bytes done, the bytes left, and the bytes per second.
progress() {
	tail -n 1 /run/hapair-crypt/progress 2>/dev/null | perl -ne '%value = /"(\w+)":"(\d+)"/g;
		print "$value{device_bytes} ", $value{device_size} - $value{device_bytes}, " $value{speed}\n"'
}
