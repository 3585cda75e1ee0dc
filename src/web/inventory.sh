# shellcheck shell=sh
# Lists the files in the folder $1 as "BYTES NAME", and the network's links as "bridge NAME" or "interface NAME".
find "$1" -maxdepth 1 -type f ! -name '.*' -printf '%s %f\n' 2>/dev/null
for link in /sys/class/net/*; do
	if [ -d "$link/bridge" ]; then
		echo "bridge ${link##*/}"
	elif [ -e "$link/device" ] || [ -d "$link/bonding" ]; then
		echo "interface ${link##*/}"
	fi
done
