# shellcheck shell=sh
# Gives the VM $1 the generation id $2, if it has one: in its definition, in the cluster's checksum of that, and last in the record
# from which an install renders both.
apply() {
	identity=/var/lib/hapair/identity-$1.conf
	config=$(crm_resource --resource "$1" --get-parameter config 2>/dev/null)
	case $? in
	0)
		old=$(sha256sum <"$config") && sed -i "s|<genid>[^<]*</genid>|<genid>$2</genid>|" "$config" && new=$(sha256sum <"$config") || return
		# Or it would count as a change by hand.
		written=/var/lib/hapair/written/$(printf %s "$config" | sed 's/%/%25/g; s|/|%2F|g')
		! grep -qsxF "${old%% *}" "$written" || echo "${new%% *}" >>"$written"
		# A node that catches up may have an old definition, which must not become the cluster's.
		case ${MISSED-}$config in /etc/*) crm_resource --resource "$1" --set-parameter checksum --parameter-value "${new%% *}" >/dev/null || return ;; esac
		;;
	# A VM that is restored as a new one is defined later.
	105) ;;
	*) echo "the cluster does not answer" >&2 && return 1 ;;
	esac
	sed -i "s/^generation=.*/generation=$2/" "$identity" &&
		sha256sum <"$identity" | cut -d ' ' -f 1 >>"/var/lib/hapair/written/%2Fvar%2Flib%2Fhapair%2F${identity##*/}" && sync
}

check() { ! grep -s '^generation=' "/var/lib/hapair/identity-$1.conf" | grep -qvxF "generation=$2"; }
