# shellcheck shell=sh
# The files of the network managers.
file() { # file KEY PATH
	[ -f "$2" ] || return 0
	echo "$1 $2"
	if [ "$(stat -L -c %s -- "$2")" -gt 262144 ]; then echo "unreadable $2"; else echo "file $(base64 -w 0 -- "$2") $2"; fi
}

# A subshell, because it calls itself. The patterns are for the shell to expand, as in interfaces(5).
interfaces() (
	[ -f "$1" ] || exit 0
	[ "$2" -le 4 ] || { echo "unreadable $1"; exit; }
	file ifupdown "$1"
	cd "${1%/*}" || exit
	while read -r word patterns || [ -n "$word" ]; do
		case $word in source | source-directory) ;; *) continue ;; esac
		for path in $patterns; do
			case $path in /*) ;; *) path=$PWD/$path ;; esac
			[ "$word" = source-directory ] || interfaces "$path" $(($2 + 1))
			[ "$word" = source ] || for part in "$path"/*; do
				case ${part##*/} in *[!A-Za-z0-9_-]*) ;; *) interfaces "$part" $(($2 + 1)) ;; esac
			done
		done
	done <"$1"
)

# The files that a network manager reads, and not the copies that an editor or dpkg has left beside them.
in_force() {
	interfaces /etc/network/interfaces 0 | sed -n 's/^ifupdown //p'
	printf '%s\n' /etc/systemd/network/*.network /etc/systemd/network/*.network.d/*.conf /etc/netplan/*.yaml
	printf '%s\n' /etc/NetworkManager/system-connections/* | grep -v '~$'
}
