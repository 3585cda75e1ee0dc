# shellcheck shell=sh
# Drops the blocks of the minor number $2 from both nodes' records of the mirror $1.
check() { ! grep -qs "^{\"minor\":$2," "/var/lib/hapair/copies-$1"; }

apply() { /usr/local/sbin/hapair-copies forget "$1" "$2"; }
