# shellcheck shell=sh
# What the VMs' agent and `hapair recover` have noted on this node: each file's name and first line.
for file in /run/hapair/forced-stop-* /var/lib/hapair/split-brain-*; do
	[ -r "$file" ] || continue
	read -r line <"$file"
	printf '%s %s\n' "${file##*/}" "$line"
done
