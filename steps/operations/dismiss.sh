# Deletes the agent's note that the VM $1 was forced off.
apply() { rm -f "/run/hapair/forced-stop-$1"; }

check() { [ ! -e "/run/hapair/forced-stop-$1" ]; }
