# Enlarges the logical volume $1 to $2 MiB.
apply() {
	LVM_SUPPRESS_FD_WARNINGS=1 lvextend -q -L "$2m" "$1" >/dev/null
}

check() {
	size=$(LVM_SUPPRESS_FD_WARNINGS=1 lvs --noheadings --units m --nosuffix -o lv_size "$1" 2>/dev/null) || {
		# A VM that was added while this node was down gets its disk here later, in full size.
		[ -n "${MISSED-}" ]
		exit
	}
	size=${size%%[.,]*}
	[ $((size)) -ge "$2" ]
}
