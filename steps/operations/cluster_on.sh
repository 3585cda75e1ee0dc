# Starts the cluster on this node again, once the new Pacemaker has shown that it can work with the configuration.
apply() {
	crm_simulate --quiet --xml-file /var/lib/pacemaker/cib/cib.xml --run >/dev/null ||
		{ echo "the new Pacemaker can't use the cluster's configuration; correct that on the other node" >&2; exit 1; }
	systemctl unmask --quiet pacemaker corosync && systemctl enable --quiet pacemaker corosync && systemctl start pacemaker
}

check() {
	systemctl is-active --quiet pacemaker
}
