# shellcheck shell=sh
# Prints the audit log from the day $1 (YYYYMMDD) on.
for file in /var/lib/hapair/audit/[0-9]*.jsonl; do
	day=${file##*/}
	[ ! -e "$file" ] || [ "${day%.jsonl}" -lt "$1" ] || { cat "$file" && echo; }
done
