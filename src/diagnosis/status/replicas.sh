# shellcheck shell=sh
# The mirrors of the VMs: /proc/drbd, and after "=== volumes" a line "MINOR RESOURCE [GENERATION|inactive]" for each configured volume.
# $1 is the distance between the minor numbers of a VM's volumes. No process is started for a healthy mirror.
read_state() {
	state=
	[ -r /proc/drbd ] || return 0
	while IFS= read -r row; do
		state="$state $row
"
	done </proc/drbd
}

select_minor() {
	case $state in
	*" $minor: cs:"*) own=${state#*" $minor: cs:"} own=${own%%"
"*} ;;
	*) own= ;;
	esac
}

read_state
printed=$state
printf '%s=== volumes\n' "$printed"
hung=
for file in /etc/drbd.d/vm-*.res; do
	[ -r "$file" ] || continue
	resource=${file##*/}
	resource=${resource%.res}
	while read -r key value _ number; do
		case $key:$value in
		device:*) minor=${number%;} && continue ;;
		disk:*/dev/*) backing=${value#*/dev/} backing=${backing%;} backing=${backing%\"} ;;
		*) continue ;;
		esac
		state=$printed detail=
		select_minor
		case $hung$own in
		hung*) ;;
		'' | Unconfigured* | */Unknown* | *ds:Diskless* | *ds:Failed*)
			before=${own%% *}
			detail=$(timeout 10 drbdadm get-gi "$resource/$((minor / $1))" 2>/dev/null </dev/null)
			# A dying disk is waited for only once.
			[ $? -ne 124 ] || hung=hung
			if [ -z "$detail$hung" ] && timeout 10 lvs "$backing" >/dev/null 2>&1 </dev/null; then detail=inactive; fi
			# The identifiers change while DRBD connects: beside an older state they would look like a split brain.
			read_state
			select_minor
			[ "$before" = "${own%% *}" ] || detail=
			;;
		esac
		echo "$minor $resource $detail"
	done <"$file"
done
