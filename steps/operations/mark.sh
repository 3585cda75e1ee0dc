# shellcheck shell=sh
# Leaves the mark $1 in this node's record.
apply() { : >"/var/lib/hapair/$1" && sync /var/lib/hapair; }

check() { [ -e "/var/lib/hapair/$1" ]; }
