# Whether the cluster runs the VM $1 on the node $2; with an empty $2, whether it runs nowhere.
runs_on() {
	said=$(crm_resource --resource "$1" --locate 2>&1) || { echo "$said" >&2; exit 112; }
	case $said in
	*'is running on: '*) node=${said##*'is running on: '} node=${node%% *} ;;
	*) node= ;;
	esac
	[ "$node" = "$2" ]
}
