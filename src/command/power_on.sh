# shellcheck shell=sh
# Switches a machine on. $1 address of its BMC, $2 user, $3 privilege level or nothing; the password is on standard input.
command -v ipmitool >/dev/null || { echo "ipmitool is not installed" >&2; exit 1; }
IFS= read -r IPMI_PASSWORD
export IPMI_PASSWORD
set -- ipmitool -I lanplus -H "$1" -U "$2" -E -N 2 -R 3 ${3:+-L "$3"} chassis power
state=$("$@" status </dev/null) || exit 1
case $state in *'is on'*) ;; *) "$@" on </dev/null ;; esac
