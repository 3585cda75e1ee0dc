# shellcheck shell=sh
# hapair's packet filter admits the cluster's ports only from the peer's old address. The step `firewall` enables the filter again.
apply() { systemctl disable --quiet --now hapair-firewall; }

check() { ! systemctl is-enabled --quiet hapair-firewall 2>/dev/null && ! systemctl is-active --quiet hapair-firewall; }
