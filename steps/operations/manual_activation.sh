# shellcheck shell=sh
# Keeps udev from activating the volume group $1, because udev would kill the check of a large pool after three minutes.
export LVM_SUPPRESS_FD_WARNINGS=1

apply() { vgchange -q --setautoactivation n "$1"; }

check() { state=$(vgs --noheadings -o vg_autoactivation "$1") && [ "${state#*enabled}" = "$state" ]; }
