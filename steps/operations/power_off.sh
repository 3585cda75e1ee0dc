# Cuts the power of the guest $1 on this node, which the cluster has been told to stop. $2: `true` under KVM. $3: `false` while
# `hapair vm restart` waits for the guest.
apply() {
	# A guest that ends before its stop has begun counts as crashed.
	tries=0
	until crm_mon -1 --output-as=xml | grep '<resource ' | grep -F " id=\"$1\"" | grep -qE 'role="Stop|pending="Stopping'; do
		[ $((tries += 1)) -le 10 ] || { : >"/run/hapair/killed-$1" && break; }
		sleep 1
	done
	if [ "$2" != true ]; then
		xl destroy "$1" || check "$@"
	else
		# libvirtd may hang along with the guest.
		timeout -k 2 20 virsh -q -c qemu:///system destroy --domain "$1" || check "$@" || kill -KILL "$pid"
	fi || return
	rm -f "/run/hapair/no-button-$1"
}

check() {
	if [ "$2" != true ]; then
		! xl domid "$1" >/dev/null 2>&1
	else
		read -r pid 2>/dev/null <"/run/libvirt/qemu/$1.pid"
		! grep -qaF "guest=$1," "/proc/${pid:-0}/cmdline" 2>/dev/null
	fi && return
	# The restart has seen the guest end, so the guest that runs now is a new one.
	[ "$3" = false ] && [ "$(crm_resource --resource "$1" --meta --get-parameter target-role)" = Started ]
}
