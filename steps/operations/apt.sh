# What the scripts of an update share.
export LC_ALL=C DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 NEEDRESTART_SUSPEND=1 APT_LISTCHANGES_FRONTEND=none

APT='-q --yes -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold'
# A new kernel is a new package. Nothing is ever removed.
UPGRADE='--with-new-pkgs upgrade'

# shellcheck disable=SC2086
upgrade() { apt-get $APT $UPGRADE "$@"; }
