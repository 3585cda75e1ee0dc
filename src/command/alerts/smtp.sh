# shellcheck shell=sh
# Sends the mail $1. curl's options for the server are on standard input.
mail=$(mktemp) || exit 1
trap 'rm -f "$mail"' EXIT
printf '%s' "$1" >"$mail" || exit 1
curl --disable --silent --show-error --globoff --max-time 20 --crlf --upload-file - --config /dev/fd/3 3<&0 <"$mail"
