# shellcheck shell=sh
# What Pacemaker would do if the node $1 failed now. crm_simulate works on a temporary copy of the CIB, which has the BMCs' passwords.
umask 077
export CIB_shadow_dir=/run
# As text: the XML of Pacemaker 3.0.0 ends after the injected failure.
exec crm_simulate --live-check --simulate --node-fail "$1"
