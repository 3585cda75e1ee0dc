# shellcheck shell=sh
# Adds the entry on standard input, one line of JSON, to today's file of the audit log.
umask 077
entry=$(cat)
# A copy for those who forward the journal to a log server.
logger -t hapair-audit -- "$entry" 2>/dev/null
mkdir -p /var/lib/hapair/audit && cd /var/lib/hapair/audit || exit 1
file=$(date -u +%Y%m%d).jsonl
# A power cut or a full disk may have left half a line, which must not swallow this one.
[ ! -s "$file" ] || [ "$(tail -c 1 "$file" | wc -l)" -eq 1 ] || echo >>"$file"
printf '{"format":1,"time":%s,"entry":%s}\n' "$(date +%s%6N)" "$entry" >>"$file" && sync "$file" . || exit 1
# Tells the web pages of both nodes that something may have changed.
wc -c "$file" >/run/hapair-audit-end
# Counting files, and not their age, keeps a wrong clock from emptying the log.
set -- *.jsonl
while [ $# -gt 400 ]; do
	[ "$1" = "$file" ] || rm -f -- "$1"
	shift
done
