# shellcheck shell=sh disable=SC2154
# median NAME FIELD: of that field in the lines of `$work/times` that begin with NAME; 0 if there are none.
median() {
	awk -v name="$1" -v field="$2" '$1 == name { print $field }' "$work/times" | sort -n |
		awk '{ all[NR] = $1 } END { print (NR ? all[int((NR + 1) / 2)] : 0) }'
}
