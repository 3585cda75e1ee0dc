# Comes after locate.sh. Cuts the power of the guest $1 on this node, which the cluster has been told to stop. $2: `true` under KVM.
# $3: `false` if another run has asked for the stop. That run may be a restart.
apply() {
	# A guest that ends before its stop has begun counts as crashed.
	tries=0
	until crm_mon -1 --output-as=xml | grep '<resource ' | grep -F " id=\"$1\"" | grep -qE 'role="Stop|pending="Stopping'; do
		[ $((tries += 1)) -le 10 ] || { : >"/run/hapair/killed-$1" && break; }
		sleep 1
	done
	if [ "$2" != true ]; then
		xl destroy "$1" || is_gone "$@"
	else
		# libvirtd may hang along with the guest.
		timeout -k 2 20 virsh -q -c qemu:///system destroy --domain "$1" || is_gone "$@" || kill -KILL "$pid"
	fi || return
	rm -f "/run/hapair/no-button-$1"
}

is_gone() {
	if [ "$2" != true ]; then
		! xl domid "$1" >/dev/null 2>&1
	else
		read -r pid 2>/dev/null <"/run/libvirt/qemu/$1.pid"
		! grep -qaF "guest=$1," "/proc/${pid:-0}/cmdline" 2>/dev/null
	fi
}

check() {
	if [ "$3" = true ]; then
		is_gone "$@"
	else
		# Once a restart has set the role to Started, a guest that runs is a new one.
		{ is_gone "$@" && runs_on "$1" ""; } || [ "$(crm_resource --resource "$1" --meta --get-parameter target-role)" = Started ]
	fi
}
