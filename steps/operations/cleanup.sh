# Clears the failures of the resource $1, once in the run $2: it may fail again at once.
apply() { crm_resource --cleanup --resource "$1" && mkdir -p /run/hapair && echo "$2" >/run/hapair/retried; }

check() { grep -qsxF "$2" /run/hapair/retried; }
