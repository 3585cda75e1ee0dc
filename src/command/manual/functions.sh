
# Paste this part by part into an interactive `sh` (this part first, in each new terminal), or run it as a whole.
# After a failure, everything else is skipped until you have fixed the problem and typed: stopped=
case ${BASH_VERSION-} in ?*) set +H ;; esac
stopped=
work=$(mktemp -d) && trap 'rm -rf "$work"' EXIT
# Makes programs print English, and systemctl wait for a busy systemd.
environment='env LC_ALL=C SYSTEMD_BUS_TIMEOUT=300'

failed() {
    stopped=yes
    echo "FAILED: $*" >&2
    case $- in *i*) return 1 ;; esac
    exit 1
}

may() { [ -z "$stopped" ] || { echo "skipped, since an earlier command failed; once you have fixed that, type: stopped=" >&2; return 1; }; }

QUOTED
# on 1|2|both PROGRAM ARGUMENT...: runs one of hapair's commands on that node
on() {
    may || return
    whom=$1
    shift
    line="$environment $(quoted "$@")"
    for node in 1 2; do
        case $whom in "$node" | both) at "$node" "$line" </dev/null || failed "on node $node: $(printf %.200s "$*")" || return ;; esac
    done
}

# look 1|2|both PROGRAM ARGUMENT...: shows the output of a command, whatever its exit status
look() {
    may || return
    whom=$1
    shift
    line="$environment $(quoted "$@")"
    for node in 1 2; do
        case $whom in
        "$node" | both)
            at "$node" "$line" </dev/null
            [ "$?" != 255 ] || failed "node $node cannot be reached" || return
            ;;
        esac
    done
}

# give 1|2|both PROGRAM ARGUMENT...: like `on`, with a text on standard input
give() {
    cat >"$work/input"
    may || return
    whom=$1
    shift
    line="$environment $(quoted "$@")"
    for node in 1 2; do
        case $whom in "$node" | both) at "$node" "$line" <"$work/input" || failed "on node $node: $(printf %.200s "$*")" || return ;; esac
    done
}

# write 1|2|both PATH MODE OWNER NAME MOUNT: writes a whole file; the old one is kept under NAME in /var/lib/hapair
write() {
    cat >"$work/file"
    give "$1" sh -c "$(program file)" sh "$2" "$3" "$4" "$(($(wc -c <"$work/file")))" "$5" '' "$6" <"$work/file"
}

# unless 1|2|both LINE PROGRAM ARGUMENT...: like `on`, but only on a node where LINE fails
unless() {
    may || return
    nodes=$1 look=$2
    shift 2
    for number in 1 2; do
        case $nodes in
        "$number" | both) at "$number" "$environment $(quoted sh -c "$look")" </dev/null >/dev/null 2>&1 || on "$number" "$@" || return ;;
        esac
    done
}

# wait_for 1|2|both SECONDS LINE: waits until LINE succeeds; gives up after that many seconds of pauses, or when LINE exits with
# 100, which means that it never will
wait_for() {
    may || return
    waited=0
    for number in 1 2; do
        case $1 in "$number" | both) ;; *) continue ;; esac
        while :; do
            at "$number" "$environment $(quoted sh -c "$3")" </dev/null >"$work/said" 2>&1 && break
            if [ "$?" = 100 ] || [ "$waited" -ge "$2" ]; then
                cat "$work/said" >&2
                failed "on node $number, gave up waiting for: $3"
                return
            fi
            sleep 3
            waited=$((waited + 3))
        done
    done
}

# decide WORDS: continues only if you type yes; ignores empty lines and comments
decide() {
    may || return
    printf '%s\nIs all of this correct? Type yes or no: ' "$1" >&2
    while read -r answer; do
        case $answer in
        yes) return ;;
        '' | '#'*) ;;
        *) break ;;
        esac
    done
    failed 'the answer was not yes'
}

# secret VALUE WORDS: prints VALUE, or asks for it; ignores empty lines
secret() {
    value=$1
    if [ -z "$value" ]; then
        printf '%s: ' "$2" >&2
        [ ! -t 0 ] || stty -echo
        while [ -z "$value" ] && IFS= read -r value; do :; done
        [ ! -t 0 ] || stty echo
        echo >&2
    fi
    [ -n "$value" ] && printf '%s' "$value"
}

# filled: replaces the names of secrets in a text with their values; in an attribute of XML they are escaped
filled() {
    awk 'function value(name,  text) {
        text = ENVIRON[name]
        if ($0 !~ /="/) return text
        gsub(/&/, "\\&amp;", text); gsub(/</, "\\&lt;", text); gsub(/>/, "\\&gt;", text); gsub(/"/, "\\&quot;", text)
        return text
    }
    {
        rest = $0
        while (match(rest, /hapair_secret_[a-z0-9]+/)) {
            printf "%s%s", substr(rest, 1, RSTART - 1), value(substr(rest, RSTART, RLENGTH))
            rest = substr(rest, RSTART + RLENGTH)
        }
        print rest
    }'
}

# keep NAME [OTHER]: saves one of hapair's programs from standard input, after the text of OTHER; program NAME: prints it
keep() { { [ -z "${2-}" ] || program "$2"; cat; } >"$work/program-$1"; }
program() { cat "$work/program-$1"; }
