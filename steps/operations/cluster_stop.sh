# shellcheck shell=sh
# Stops the units "$@" of the cluster on this node, which runs no VM.
apply() { systemctl stop "$@"; }

check() { ! systemctl is-active --quiet "$@"; }
