# shellcheck shell=sh
# Removes the mark $1 from this node's record.
apply() { rm -f "/var/lib/hapair/$1" && sync /var/lib/hapair; }

check() { [ ! -e "/var/lib/hapair/$1" ]; }
