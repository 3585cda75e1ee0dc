# Prints authorized_keys with the key $1 added, unless it is already there, with or without options. The comment $2 tells
# whose key it is, once that machine is gone.
[ -n "$1" ] || { echo 'root of the other node has no key yet' >&2; exit 1; }
key=$1 comment=$2 awk '
BEGIN { split(ENVIRON["key"], word, " ") }
{ print }
$1 !~ /^#/ { for (i = 1; i <= NF; i++) if ($i == word[2]) there = 1 }
END { if (!there) print word[1], word[2], ENVIRON["comment"] }'
