# shellcheck shell=sh
# Sends the mail $1. curl's options for the server are on standard input. $2 is `true` if they would send it in clear text.
mail=$(mktemp) || exit 1
trap 'rm -f "$mail"' EXIT
printf '%s' "$1" >"$mail" || exit 1
options=$(cat)
send() {
    printf '%s\n' "$options" |
        curl --disable --silent --show-error --globoff --max-time 20 --crlf --upload-file - --config /dev/fd/3 "$@" 3<&0 <"$mail"
}
# STARTTLS if it is offered, as mail servers use it among themselves: with any certificate, and in clear text if it does not work.
if [ "$2" = true ] && send --ssl --insecure 2>/dev/null; then exit 0; fi
send
