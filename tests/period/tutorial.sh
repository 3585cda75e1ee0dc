#!/bin/sh
# The cluster ocfs2, step by step, starting from two new machines. No node was contacted: the commands that hapair 0.4.0 runs.
# hapair itself checks the nodes before and after each of them and refuses anything dangerous; here that is up to you.
# All data on the devices is lost.
# It generates random keys for the cluster and for DRBD when it runs.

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

# at 1|2 LINE: runs a line in the shell of that node
at() {
    case $1 in
    1) ssh -o ConnectTimeout=15 -o ServerAliveInterval=15 root@192.0.2.1 "$2" ;; # node1
    2) ssh -o ConnectTimeout=15 -o ServerAliveInterval=15 root@192.0.2.2 "$2" ;; # node2
    esac
}

# quoted WORD...: quotes the words as a line from which another shell reads the same words
quoted() {
    for word; do
        printf '%s\n' "$word" | sed "s/'/'\\\\''/g; 1s/^/'/; \$s/\$/' \\\\/"
    done
    echo ' '
}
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

# === The programs that hapair runs on the nodes

keep file <<'END-OF-PROGRAM'
# Writes a whole file: next to the old one, synced, then renamed over it.
# $1 path  $2 mode, or "keep"  $3 owner  $4 size  $5 name of the backup  $6 size of the old content, or nothing
# $7 mount point of the shared file system that it is on, or nothing
# The content comes on standard input; with $6, the old content precedes it, and the file must still contain exactly that.
set -eu
path=$1 mode=$2 owner=$3 size=$4 key=$5 old=$6 guard=$7
dir=${path%/*}
new=$dir/.${path##*/}.hapair-new
kept=/var/lib/hapair
if [ -n "$guard" ] && ! grep -qF " $guard ocfs2 " /proc/mounts; then
    echo "$guard is not mounted: $path was not written" >&2
    exit 1
fi
if [ -d "$path" ] && [ ! -L "$path" ]; then
    echo "$path is a folder" >&2
    exit 73
fi
umask 022
[ -d "$dir/" ] || mkdir -p "$dir"
umask 077
[ -d "$kept/backup" ] && [ -d "$kept/absent" ] && [ -d "$kept/written" ] && [ -d "$kept/changed" ] ||
    mkdir -p "$kept/backup" "$kept/absent" "$kept/written" "$kept/changed"
sum() {
    if command -v sha256sum >/dev/null 2>&1; then line=$(sha256sum <"$1"); else line=$(sha1sum <"$1"); fi
    echo "${line%% *}"
}
# Removes what an interrupted run has left, and otherwise starts no process.
discard() {
    if [ -e "$1" ] || [ -L "$1" ]; then rm -f "$1"; fi
}
ours() {
    [ ! -L "$path" ] && [ -e "$kept/written/$key" ] && grep -qxF -e "$(sum "$path")" "$kept/written/$key"
}
# Saves the file at $path as $1: completely or not at all.
keep() {
    discard "$kept/.new"
    cp -a "$path" "$kept/.new"
    [ -L "$kept/.new" ] || sync "$kept/.new"
    mv -T "$kept/.new" "$1"
}
if [ ! -e "$kept/backup/$key" ] && [ ! -L "$kept/backup/$key" ] && [ ! -e "$kept/absent/$key" ]; then
    if [ -e "$path" ] || [ -L "$path" ]; then
        # What hapair created on the shared mount stays there after an undo, with the data, and is still hapair's.
        if [ -z "$guard" ] || ! ours; then keep "$kept/backup/$key"; fi
    elif [ -z "$guard" ]; then
        : >"$kept/absent/$key"
    fi
elif [ -z "$old" ] && { [ -e "$path" ] || [ -L "$path" ]; } && ! ours; then
    # Somebody changed it after hapair wrote it. (If the old content is given, the new one is based on it.)
    n=1
    while [ -e "$kept/changed/$key.$n" ] || [ -L "$kept/changed/$key.$n" ]; do n=$((n + 1)); done
    keep "$kept/changed/$key.$n"
fi
discard "$new"
if [ "$mode" = keep ] && [ -e "$path" ]; then
    # Copies mode and owner; the content is replaced right below.
    cp -p "$path" "$new"
fi
cat >"$new"
# A broken connection looks like the end of the content.
if [ "$(wc -c <"$new")" -ne "$size" ]; then
    rm -f "$new"
    echo "the content of $path did not arrive completely; nothing was changed" >&2
    exit 74
fi
if [ -n "$old" ]; then
    there=/dev/null
    [ ! -e "$path" ] || there=$path
    if ! head -c "$old" "$new" | cmp -s - "$there"; then
        rm -f "$new"
        echo "something else has changed $path meanwhile; hapair left it alone, run it again" >&2
        exit 75
    fi
    rm -f "$new.tail"
    tail -c "+$((old + 1))" "$new" >"$new.tail"
    # Not renamed, so that the copied mode stays.
    cat "$new.tail" >"$new"
    rm -f "$new.tail"
fi
case $mode in
keep) [ -e "$path" ] || chmod 0644 "$new" ;;
*)
    chown "$owner" "$new"
    chmod "$mode" "$new"
    ;;
esac
# Before the file is in its place: later the record distinguishes it from what somebody else wrote.
discard "$kept/.new"
{ if [ -e "$kept/written/$key" ]; then cat "$kept/written/$key"; fi; sum "$new"; } >"$kept/.new"
sync "$new" "$kept/.new"
mv -f -T "$kept/.new" "$kept/written/$key"
# The file may be on another file system, whose data may reach the disk before this one's.
sync "$kept" "$kept/backup" "$kept/absent" "$kept/written" "$kept/changed"
mv -f -T "$new" "$path"
sync "$dir/"
END-OF-PROGRAM

keep host-names <<'END-OF-PROGRAM'
# Changes a file that others write too: a program gets the current content and prints the new content.
# $1 path  $2 name of the backup  $3 the program that writes whole files  $4 the one that prints the new content: it gets the
# file on its standard input and as $file; the rest are its arguments
set -eu
path=$1 key=$2 write=$3 edit=$4
shift 4
umask 077
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
: >"$work/old"
[ ! -e "$path" ] || cat "$path" >"$work/old"
file=$work/old sh -c "$edit" sh "$@" <"$work/old" >"$work/new"
! cmp -s "$work/old" "$work/new" || exit 0
old=$(($(wc -c <"$work/old")))
cat "$work/old" "$work/new" | sh -c "$write" sh "$path" keep root:root $(($(wc -c <"$work/new") + old)) "$key" "$old" ''
END-OF-PROGRAM

keep host-names-2 <<'END-OF-PROGRAM'
# Prints /etc/hosts with the name $1 at the address $2 and $3 at $4, and nowhere else; everything else is unchanged. A name's fully
# qualified form moves with it, or the one that the node already has, so that the output of `hostname -f` stays the same.
own=$(uname -n)
full=$(hostname -f 2>/dev/null)
domain=
case $full in "${own%%.*}".*) domain=${full#*.} ;; esac
name=$1 address=$2 peer=$3 peer_address=$4 domain=$domain awk '
# The normalised spelling of an address.
function plain(address,  halves, left, right, all, i, text) {
    address = tolower(address)
    if (address !~ /:/) return address
    if (split(address, halves, "::") > 1) {
        left = halves[1] == "" ? 0 : split(halves[1], all, ":")
        right = halves[2] == "" ? 0 : split(halves[2], all, ":")
        text = halves[1]
        for (i = left + right; i < 8; i++) text = text ":0"
        if (right) text = text ":" halves[2]
        sub(/^:/, "", text)
        address = text
    }
    i = split(address, all, ":")
    text = ""
    for (left = 1; left <= i; left++) {
        sub(/^0+/, "", all[left])
        text = text ":" (all[left] == "" ? "0" : all[left])
    }
    return text
}
function loops(address) { return plain(address) ~ /^127\./ || plain(address) == ":0:0:0:0:0:0:0:1" }
function entry(text) { sub(/#.*/, "", text); return text }
# The position of a name among the words after the address, or 0.
function place(word, count, name,  i) {
    for (i = 2; i <= count; i++) if (tolower(word[i]) == tolower(name)) return i
    return 0
}
# The qualified form of a name, from the lines that lose the name.
function qualified(which,  n, count, word, i) {
    for (n = 1; n <= NR; n++) {
        count = split(entry(line[n]), word, " ")
        if (count < 2 || plain(word[1]) == plain(right[which]) || !place(word, count, name[which])) continue
        for (i = 2; i <= count; i++)
            if (index(tolower(word[i]), tolower(name[which]) ".") == 1) return word[i]
    }
    return ""
}
function without(words, name,  count, word, i, text) {
    count = split(words, word, " ")
    text = ""
    for (i = 1; i <= count; i++) if (tolower(word[i]) != tolower(name)) text = text (text == "" ? "" : " ") word[i]
    return text
}
function say(text,  count, word, names, kept, which, i, comment) {
    count = split(entry(text), word, " ")
    names = ""
    for (i = 2; i <= count; i++) names = names (names == "" ? "" : " ") word[i]
    kept = names
    for (which = 1; which <= 2; which++) {
        if (plain(word[1]) != plain(right[which])) {
            kept = without(kept, name[which])
            if (full[which] != "" && loops(word[1])) kept = without(kept, full[which])
        } else if (!there[which] && place(word, count, name[which])) {
            there[which] = 1
            # The first name on the first line is the canonical name of the node.
            if (full[which] != "" && tolower(word[2]) != tolower(full[which])) {
                kept = without(kept, full[which])
                kept = full[which] (kept == "" ? "" : " ") kept
            }
        }
    }
    if (kept == names) { print text; return }
    if (kept == "") return
    comment = index(text, "#") ? "  " substr(text, index(text, "#")) : ""
    print word[1] "\t" kept comment
}
{ line[NR] = $0 }
END {
    name[1] = ENVIRON["name"]; right[1] = ENVIRON["address"]
    name[2] = ENVIRON["peer"]; right[2] = ENVIRON["peer_address"]
    full[1] = ENVIRON["domain"] == "" ? qualified(1) : name[1] "." ENVIRON["domain"]
    full[2] = qualified(2)
    for (i = 1; i <= 2; i++) if (full[i] == name[i]) full[i] = ""
    for (n = 1; n <= NR; n++) say(line[n])
    for (i = 1; i <= 2; i++)
        if (!there[i]) print right[i] "\t" (full[i] == "" ? "" : full[i] " ") name[i]
}'
END-OF-PROGRAM

keep packages <<'END-OF-PROGRAM'
# Tells whether a package install by hapair is running: its own process, or anything left of its session (apt-get and
# dpkg keep running when only their parent process was killed). Starts no process.
d=/run/hapair/packages
lib=/var/lib/hapair
own_alive() {
    [ -r "$d.pid" ] || return 1
    read -r pid began <"$d.pid" || return 1
    [ -r "/proc/$pid/stat" ] && read -r line <"/proc/$pid/stat" || return 1
    # After the program's name, which is in brackets, the first word is the state and the 20th the start time.
    set -- "$began" ${line##*) }
    [ "$2" != Z ] && [ "${21}" = "$1" ]
}
session_alive() {
    own_alive && return 0
    [ -r "$d.pid" ] || return 1
    read -r pid began <"$d.pid" || return 1
    for file in /proc/[0-9]*/stat; do
        { read -r line <"$file"; } 2>/dev/null || continue
        set -- ${line##*) }
        [ "$4" != "$pid" ] || [ "$1" = Z ] || return 0
    done
    return 1
}
# Starts the install in the background, unless it is already running. Comes after alive.sh; the program is on standard
# input. $1 mirror  $2 services that must not start by themselves  $3... names.
set -u
umask 077
mkdir -p /run/hapair "$lib"
# Simultaneous starts take turns.
exec 9>"$d.start"
flock 9
wanted=$*
waited=0
while session_alive; do
    same=
    [ ! -r "$d.wanted" ] || same=$(cat "$d.wanted")
    if [ "$same" = "$wanted" ] && own_alive; then
        exit 0
    fi
    if [ "$waited" -ge 270 ]; then
        echo "another package install of hapair is still running on this node: $same" >&2
        exit 75
    fi
    sleep 5
    waited=$((waited + 5))
done
cat >"$d.sh"
rm -f "$d.pid" "$d.rc" "$d.df" "$d.fetching"
: >"$d.progress"
: >"$d.log"
: >"$d.err"
printf '%s\n' "$wanted" >"$d.wanted"
read -r up _ </proc/uptime
echo "${up%.*}" >"$d.began"
# Its own session: neither the end of this connection nor a Ctrl-C reaches it.
setsid sh "$d.sh" "$@" </dev/null >>"$d.log" 2>>"$d.err" 9>&- &
tries=0
until [ -s "$d.pid" ]; do
    tries=$((tries + 1))
    if [ "$tries" -gt 100 ]; then
        echo "the package install did not start" >&2
        tail -n 5 "$d.err" >&2
        exit 1
    fi
    sleep 0.1
done
exit 0
END-OF-PROGRAM

keep packages-input <<'END-OF-PROGRAM'
# The package sources that `packages.mirror` stands for, a line each. $1: a URL, `file:/folder ./`, or a whole line.
mirror_sources() {
	ID= VERSION_CODENAME= parts=main
	[ ! -r /etc/os-release ] || . /etc/os-release
	# Ubuntu keeps half of what a pair needs in a section of its own.
	[ "$ID" != ubuntu ] || parts="main universe"
	[ -n "$VERSION_CODENAME" ] || VERSION_CODENAME=$(sed -n 's/^DISTRIB_CODENAME=//p' /etc/lsb-release 2>/dev/null)
	case $1 in
	"deb "*) echo "$1" ;;
	# A folder of root's own on the node: nobody signs it.
	file:*" "*) echo "deb [trusted=yes] $1" ;;
	*" "*) echo "deb $1" ;;
	*)
		echo "deb $1 $VERSION_CODENAME $parts"
		security_source "${1%/}" "$VERSION_CODENAME-security" "$parts"
		;;
	esac
}
# A mirror of the release alone has the packages of its last point release, with the holes that were found since. The security
# updates are taken from the first place that has them: beside the mirror as Debian has them, in it as Ubuntu has them, or where
# the node itself gets them. $1 mirror  $2 suite  $3 its parts
security_source() {
	[ -x /usr/lib/apt/apt-helper ] || return 0
	own=$(apt-get indextargets --format '$(REPO_URI) $(RELEASE)' 'Created-By: Packages' 2>/dev/null | sed -n "s|/* $2\$||p" | sort -u)
	head=$(mktemp) || return 0
	for place in "$1-security" "$1" $own; do
		if /usr/lib/apt/apt-helper -o Acquire::Retries=0 -o Acquire::http::Timeout=10 -o Acquire::https::Timeout=10 \
			download-file "$place/dists/$2/InRelease" "$head" >/dev/null 2>&1; then
			echo "deb $place $2 $3"
			break
		fi
	done
	rm -f "$head"
}
# Installs packages; mirror.sh stands before it. Runs by itself on the node, so that neither a broken connection nor the end of hapair kills dpkg
# in the middle; hapair starts it and then only reads how far it is.
#
# $1 mirror  $2 services that must not start by themselves  $3... names of the packages; a|b is the one that is there, or a
# pid, log, err, progress and rc (exit code and time, written last) are under /run/hapair/packages.*;
# /var/lib/hapair/packages.unfinished is there from the first change to a good end, also over a reboot.
set -u
umask 022
d=/run/hapair/packages
lib=/var/lib/hapair
mirror=$1 hold=$2
shift 2
there() {
    for name in $(echo "$1" | tr '|' ' '); do
        ! dpkg-query -W -f '${Status}' "$name" 2>/dev/null | grep -q ' ok installed$' || { echo "$name"; return; }
    done
    echo "${1%%|*}"
}
for names; do
    shift
    case $names in *'|'*) names=$(there "$names") ;; esac
    set -- "$@" "$names"
done
export LC_ALL=C DEBIAN_FRONTEND=noninteractive DEBIAN_PRIORITY=critical UCF_FORCE_CONFFOLD=1
export NEEDRESTART_SUSPEND=1 APT_LISTCHANGES_FRONTEND=none
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH
# The mark by which our own policy-rc.d knows that it is asked from inside this install.
export HAPAIR_INSTALLS=1

policy=/usr/sbin/policy-rc.d
own_policy() {
    [ -f "$policy" ] && grep -q '^# hapair: keeps daemons down' "$policy"
}
# A daemon that starts with its package's default configuration forms a cluster of one. What this leaves behind if
# everything is killed is harmless: without the mark above it allows all, or asks the policy that was there before.
hold_daemons() {
    if ! own_policy; then
        rm -f "$policy.hapair-new"
        if [ -e "$policy" ] || [ -L "$policy" ]; then
            cp -a "$policy" "$policy.hapair-new" && mv -f -T "$policy.hapair-new" "$policy.hapair-saved"
        else
            rm -f "$policy.hapair-saved"
        fi
        cat >"$policy.hapair-new" <<'END'
#!/bin/sh
# hapair: keeps daemons down while it installs packages, and only then.
[ -z "${HAPAIR_INSTALLS-}" ] || exit 101
[ ! -x /usr/sbin/policy-rc.d.hapair-saved ] || exec /usr/sbin/policy-rc.d.hapair-saved "$@"
exit 0
END
        chmod 0755 "$policy.hapair-new" && mv -f -T "$policy.hapair-new" "$policy"
    fi
    # A package also enables its daemon for the next boot. Services that were not there before are masked until a
    # step wants them.
    [ -d /etc/systemd/system ] || return 0
    for service in $hold; do
        mask=/etc/systemd/system/$service.service
        [ ! -e "$mask" ] && [ ! -L "$mask" ] && ! known "$service" || continue
        ln -s /dev/null "$mask"
    done
}
known() {
    [ -e "/usr/lib/systemd/system/$1.service" ] || [ -e "/lib/systemd/system/$1.service" ] || [ -e "/etc/init.d/$1" ]
}
# Not everything that is held belongs to these packages.
release_unknown() {
    for service in $hold; do
        mask=/etc/systemd/system/$service.service
        [ -L "$mask" ] && [ "$(readlink "$mask")" = /dev/null ] && ! known "$service" && rm -f "$mask"
    done
}
release_daemons() {
    if [ -e "$policy.hapair-saved" ] || [ -L "$policy.hapair-saved" ]; then
        mv -f -T "$policy.hapair-saved" "$policy"
    elif own_policy; then
        rm -f "$policy"
    fi
}

finish() {
    rc=$?
    trap '' INT TERM HUP
    release_daemons
    [ "$rc" = 0 ] || df -Pk / /boot /usr /var /var/cache/apt/archives /tmp >"$d.df" 2>/dev/null
    if [ "$rc" = 0 ]; then
        release_unknown
        # dpkg has synced its own files; what maintainer scripts wrote is synced here.
        sync
        rm -f "$lib/packages.unfinished"
    fi
    # /run is empty after a boot, so the time since that orders what is there; the clock may be set meanwhile.
    read -r up _ </proc/uptime
    echo "$rc ${up%.*}" >"$d.rc.new"
    mv -f "$d.rc.new" "$d.rc"
}
trap finish EXIT
trap 'exit 143' INT TERM HUP

read -r line <"/proc/$$/stat"
began=$(set -- ${line##*) } && echo "${20}")
echo "$$ $began" >"$d.pid.new"
mv -f "$d.pid.new" "$d.pid"

stage() {
    echo "stage:$1" >>"$d.progress"
}
fetching() {
    read -r up _ </proc/uptime
    echo "${up%.*}" >"$d.fetching"
    stage "fetching packages"
}
sources() {
    if [ -n "$mirror" ]; then
        "$@" -o Dir::Etc::SourceList=/run/hapair/sources.list -o Dir::Etc::SourceParts=- -o APT::Get::List-Cleanup=0
    else
        "$@"
    fi
}
get() {
    sources apt-get -y -q "$@"
}
# Nothing that an administrator installed is removed to make room for ours.
install() {
    get --no-remove --no-install-recommends -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
        -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=300 -o APT::Status-Fd=3 "$@" 3>>"$d.progress"
}
# apt-get update and dpkg don't wait for a lock by themselves (the daily update may hold it right after a boot).
patiently() {
    tries=0
    while :; do
        : >"$d.try"
        "$@" 2>"$d.try"
        code=$?
        if [ "$code" != 0 ] && [ "$tries" -lt 60 ] && grep -q -e 'Could not get lock' -e 'locked by another process' "$d.try"; then
            stage "waiting for another package manager"
            tries=$((tries + 1))
            sleep 5
            continue
        fi
        cat "$d.try" >&2
        return "$code"
    done
}
updated=
update() {
    stage "reading the package lists"
    updated=yes
    patiently get -o Acquire::Retries=2 update
}

again=
[ ! -e "$lib/packages.unfinished" ] || again=yes
mkdir -p "$lib"
: >"$lib/packages.unfinished"
sync "$lib/packages.unfinished" "$lib" 2>/dev/null || sync
hold_daemons

if [ -n "$mirror" ]; then
    mirror_sources "$mirror" >/run/hapair/sources.list
fi

# An install that was killed leaves packages half unpacked or not configured.
interrupted=$again
for file in /var/lib/dpkg/updates/[0-9]*; do
    [ ! -e "$file" ] || interrupted=yes
done
if [ -n "$interrupted" ]; then
    stage "finishing an interrupted install"
    patiently dpkg --force-confdef --force-confold --configure -a
    if ! get -o DPkg::Lock::Timeout=300 check >/dev/null 2>&1; then
        [ -z "$mirror" ] || update
        install -f install
    fi
fi

if [ -n "$mirror" ] || ! get --no-remove --no-install-recommends -s install "$@" >/dev/null 2>&1; then
    [ -n "$updated" ] || update
fi
fetching
install install "$@"
code=$?
# The lists are older than the packages on the mirror: they name versions that are gone.
if [ "$code" != 0 ] && [ -z "$updated" ] && grep -q -e 'Failed to fetch' -e 'Unable to fetch' "$d.err"; then
    update
    fetching
    install install "$@"
    code=$?
fi
if [ "$code" = 0 ] && [ -d /run/systemd/system ]; then
    # Services that only have an init script are known after this.
    systemctl daemon-reload
fi
exit "$code"
END-OF-PROGRAM

keep device <<'END-OF-PROGRAM'
# probe DEVICE DISK RESOURCE MINOR: what a device holds and who uses it, a line "key=value" for each fact.
# POSIX sh; sysfs of Linux 2.6.22 and later. It changes nothing. Perl is used if installed, as it is on every Debian.
hapair_line() { printf '%s=%s\n' "$1" "$2"; }

# The directory of a block device in sysfs: /sys/class/block exists since 2.6.26.
hapair_sys() {
	for hapair_dir in "/sys/class/block/$1" "/sys/block/$1" /sys/block/*/"$1"; do
		[ -d "$hapair_dir" ] && return 0
	done
	return 1
}

hapair_attr() { hapair_value=; [ -r "$1" ] && IFS= read -r hapair_value <"$1" 2>/dev/null; [ -n "$hapair_value" ]; }

# Do the $3 bytes of $1 from byte $2 on contain anything but zeros? The first and the last MiB are read completely. The space
# between is only sampled, at some eighty places, because reading a disk takes hours. With $4 the device is opened
# exclusively first: the kernel refuses that while it is mounted, is swap space, or belongs to LVM, RAID, DRBD or btrfs.
hapair_sample() {
	if command -v perl >/dev/null 2>&1; then
		perl -e '
			use Fcntl;
			my ($path, $from, $size, $alone) = @ARGV;
			# 16 is EBUSY; a Secondary of DRBD can not be opened at all.
			if ($alone and !sysopen(FILE, $path, O_RDONLY | O_EXCL) and $! == 16) {
				print "use=$path is held by the kernel: $!\n";
				exit 0;
			}
			sysopen(FILE, $path, O_RDONLY) or do { print "head=unreadable\n"; exit 0 };
			sub look {
				my ($at, $left) = @_;
				sysseek(FILE, $from + $at, 0) or return "unreadable";
				while ($left > 0) {
					my $got = sysread(FILE, my $bytes, $left);
					return "unreadable" if !$got;
					return "data" if $bytes =~ tr/\0//c;
					$left -= $got;
				}
				return "zero";
			}
			my $mib = 1048576;
			print "head=", look(0, $mib), "\n", "tail=", look($size - $mib, $mib), "\n";
			my @places = map { 512 * int(($size - $mib) / 512 / 65 * $_) } 1 .. 64;
			for (my $at = $mib; $at < $size - $mib; $at *= 2) { push @places, $at }
			my $middle = "zero";
			for my $at (sort { $a <=> $b } @places) {
				next if $at < $mib;
				my $left = $size - $mib - $at;
				$middle = look($at, $left < 65536 ? $left : 65536) if $left > 0;
				last if $middle ne "zero";
			}
			print "middle=$middle\n";
		' "$1" "$2" "$3" "$4" 2>/dev/null && return 0
	fi
	hapair_line head "$(hapair_zero "$1" "$2" 1048576)"
	hapair_line tail "$(hapair_zero "$1" $(($2 + $3 - 1048576)) 1048576)"
}

hapair_zero() {
	cmp -s -n "$3" -i "$2:0" "$1" /dev/zero
	case $? in 0) echo zero ;; 1) echo data ;; *) echo unreadable ;; esac
}

hapair_uses() {
	hapair_sys "$1" || return 0
	dir=$hapair_dir
	for holder in "$dir"/holders/*; do
		[ -e "$holder" ] && hapair_line use "/dev/$1 is held by ${holder##*/}"
	done
	hapair_attr "$dir/dev" || hapair_value=unknown
	# Not by the shell, which would read these files byte by byte.
	sed -n -e "s|^[0-9]* [0-9]* $hapair_value [^ ]* \([^ ]*\) .*|use=/dev/$1 is mounted on \1|p" \
		-e "s|^/dev/$1 \(/[^ ]*\) .*|use=/dev/$1 is mounted on \1|p" \
		-e "s|^/dev/$1[[:space:]][[:space:]]*[^/[:space:]].*|use=/dev/$1 is swap space|p" /proc/self/mountinfo /proc/mounts /proc/swaps 2>/dev/null
	return 0
}

# Is DEVICE ($1, without links $2) the backing device of a DRBD resource in the running kernel? If the resource is ours ($3,
# minor $4), the device is attached; if not, it is in use.
hapair_drbd() {
	[ -r /proc/drbd ] || return 0
	read -r _ version _ </proc/drbd
	case $version in
	8.0* | 8.2* | 8.3*)
		# These versions only know minor numbers.
		while read -r minor state _; do
			case $minor$state in
			*:cs:Unconfigured) ;;
			[0-9]*:cs:*) hapair_lower "$1" "$2" "${minor%:}" "$4" "$(drbdsetup "/dev/drbd${minor%:}" show 2>/dev/null)" ;;
			esac
		done </proc/drbd
		;;
	*) hapair_lower "$1" "$2" "" "$3" "$(drbdsetup show 2>/dev/null)" ;;
	esac
}

# Looks for the device ($1, without links $2) in the output of `drbdsetup show` ($5). $3 is the resource if the output does not
# name it, $4 is ours.
hapair_lower() {
	whose=$3
	while read -r word path _; do
		case $word in
		resource) whose=$path ;;
		disk)
			path=${path#\"}; path=${path%;}; path=${path%\"}
			if [ "$path" != "$1" ] && [ "$path" != "$2" ]; then
				[ -h "$path" ] && [ "$(readlink -f "$path")" = "$2" ] || continue
			fi
			if [ "$whose" = "$4" ]; then hapair_line attached "$4"; else hapair_line use "$2 is the disk of the DRBD resource $whose"; fi
			;;
		esac
	done <<-END
		$5
	END
}

# Processes that have $1 open, except those that only scan every device.
hapair_open() {
	find /proc/[0-9]*/fd -lname "$1" 2>/dev/null | while IFS=/ read -r _ _ pid _; do
		comm=; read -r comm <"/proc/$pid/comm"
		case $comm in *udev* | blkid | wipefs | debugfs.ocfs2 | smartd | multipathd | udisksd | lvm | pvscan | "") ;; *) hapair_line use "$1 is open in process $pid ($comm)" ;; esac
	done
}

hapair_signatures() {
	if command -v wipefs >/dev/null 2>&1; then
		wipefs -n -p "$1" 2>/dev/null | while IFS= read -r sig; do
			case $sig in '#'* | '') ;; *) hapair_line sig "$sig" ;; esac
		done
		return 0
	fi
	# Before util-linux 2.17.
	kind=$(blkid -o value -s TYPE "$1" 2>/dev/null) && [ -n "$kind" ] && hapair_line sig "0x0,,,$kind"
	uuid=$(drbdmeta "/dev/drbd$2" v08 "$1" internal dump-md 2>/dev/null </dev/null | sed -n 's/^device-uuid 0x\([0-9A-Fa-f]*\);.*/\1/p')
	[ -n "$uuid" ] && hapair_line sig "0x0,$uuid,,drbd"
	return 0
}

# Names by which a consent can refer to the device $2 on the disk $1.
hapair_identities() {
	hapair_attr "/sys/block/$1/serial" && hapair_line serial "$hapair_value"
	hapair_attr "/sys/block/$1/device/serial" && hapair_line serial "$hapair_value"
	if command -v lsblk >/dev/null 2>&1; then
		hapair_line serial "$(lsblk -ndo SERIAL "/dev/$1" 2>/dev/null)"
	fi
	find /dev/disk/by-id /dev/disk/by-partuuid -type l -printf '%f %l\n' 2>/dev/null | while read -r name to; do
		case ${to##*/} in "$1" | "$2") hapair_line link "$name $to" ;; esac
	done
	return 0
}

# Generation identifiers in DRBD's metadata on $1 (minor $2).
hapair_generation() {
	for version in v08 v09; do
		gi=$(drbdmeta "$2" $version "$1" internal get-gi 2>/dev/null </dev/null) || continue
		case $gi in *:*:*) hapair_line gi "${gi##*
}"; return 0 ;; esac
	done
}

# A disk without a partition table ($1, minor $2, $3 bytes), probed like a device: who uses it, and what it holds.
hapair_bare() {
	used=$(hapair_uses "${1#/dev/}"; hapair_open "$1")
	[ -n "$used" ] && printf '%s\n' "$used" && return 0
	found=$(hapair_signatures "$1" "$2")
	[ -n "$found" ] && printf '%s\n' "$found"
	alone=1
	case $found in *,ocfs2*) alone= ;; esac
	[ "$3" -ge 2097152 ] || return 0
	hapair_line bare yes
	hapair_sample "$1" 0 "$3" $alone
}

# For a missing partition: the partition table of its disk ($1, minor $2), and the space after the last partition. A disk
# without a table may hold a file system or a volume as a whole.
hapair_table() {
	hapair_real=$(readlink -f "$1" 2>/dev/null)
	[ -b "$hapair_real" ] || return 0
	hapair_line table-disk "$hapair_real"
	hapair_value=0
	hapair_sys "${hapair_real#/dev/}" && hapair_attr "$hapair_dir/size" && hapair_line table-size $((hapair_value * 512))
	command -v sfdisk >/dev/null 2>&1 || return 0
	hapair_line sfdisk "$(sfdisk -v 2>/dev/null)"
	dump=$(sfdisk -d "$hapair_real" 2>/dev/null) || { hapair_bare "$hapair_real" "$2" $((hapair_value * 512)); return 0; }
	end=0 sector=512
	while IFS= read -r entry; do
		hapair_line table "$entry"
		case $entry in
		sector-size:*) sector=${entry#*:} ;;
		*start=*size=*)
			start=${entry#*start=}; start=${start%%,*}
			size=${entry#*size=}; size=${size%%,*}
			[ $((start + size)) -gt $end ] && end=$((start + size))
			;;
		esac
	done <<-END
		$dump
	END
	align=$((1048576 / sector))
	[ $end -lt $align ] && end=$align
	free=$(((end + align - 1) / align * align))
	hapair_line free $free
	left=$((hapair_value * 512 - free * sector))
	[ $left -ge 2097152 ] || return 0
	# The backup of the GPT at the very end of the disk is not data.
	case $dump in *'label: gpt'*) left=$((left - 1048576)) ;; esac
	for tag in TYPE PTTYPE; do
		kind=$(blkid -p -o value -s $tag -O $((free * sector)) -S $left "$hapair_real" 2>/dev/null)
		[ -n "$kind" ] && hapair_line free-holds "$kind"
	done
	sample=$(hapair_sample "$hapair_real" $((free * sector)) $left "")
	case $sample in *=data* | *=unreadable*) hapair_line free-holds "data of an unknown kind" ;; esac
	return 0
}

# hapair_lines KEY FILE: prints a fact for each line of a file.
hapair_lines() {
	[ -r "$2" ] || return 0
	while IFS= read -r line; do hapair_line "$1" "$line"; done <"$2"
}

probe() {
	hapair_line device "$1"
	real=$(readlink -f "$1" 2>/dev/null)
	made=
	for record in made making peer; do
		hapair_attr "/var/lib/hapair/drbd-$3.$record" && hapair_line "$record" "$hapair_value"
		[ $record = made ] && made=$hapair_value
	done
	hapair_lines spent "/var/lib/hapair/drbd-$3.spent"
	if [ ! -b "$1" ]; then
		[ -e "$1" ] && hapair_line kind other
		[ -e "$1" ] && return 0
		hapair_line kind missing
		[ -n "$2" ] || return 0
		table=$(hapair_table "$2" "$4")
		[ -n "$table" ] && printf '%s\n' "$table"
		case $table in
		*free-holds=* | *bare=*)
			disk=$(readlink -f "$2")
			hapair_line disk "${disk#/dev/}"
			hapair_identities "${disk#/dev/}" ""
			;;
		esac
		return 0
	fi
	hapair_line kind block
	hapair_line real "$real"
	name=${real#/dev/}
	case $name in */*) name=${name%%/*}'!'${name#*/} ;; esac
	hapair_sys "$name" || return 0
	sys=$hapair_dir disk=$name
	bytes=0; hapair_attr "$sys/size" && bytes=$((hapair_value * 512))
	hapair_line size $bytes
	hapair_attr "$sys/ro" && hapair_line ro "$hapair_value"
	first=0; hapair_attr "$sys/start" && first=$hapair_value
	hapair_line identity "$1 $bytes $first"
	if [ -e "$sys/start" ]; then
		disk=$(cd -P "$sys/.." && pwd -P); disk=${disk##*/}
		number=${name#"$disk"}; hapair_line partition "${number#p}"
	fi
	hapair_line disk "$disk"
	drbd=$(hapair_drbd "$1" "$real" "$3" "$4")
	[ -n "$drbd" ] && printf '%s\n' "$drbd"
	case $drbd in
	attached=*)
		# Needed only to recreate a lost record.
		[ -n "$made" ] || hapair_signatures "$1" "$4"
		return 0
		;;
	esac
	used=$(
		hapair_uses "$name"
		[ "$disk" = "$name" ] || hapair_uses "$disk"
		for part in "$sys/$name"*; do [ -e "$part/start" ] && hapair_uses "${part##*/}"; done
	)
	[ -n "$used" ] && printf '%s\n' "$used"
	[ -z "$drbd$used" ] || return 0
	hapair_open "$real"
	found=$(hapair_signatures "$1" "$4")
	[ -n "$found" ] && printf '%s\n' "$found"
	alone=1
	case $found in
	*",$made,"*,drbd*) [ -z "$made" ] || return 0 ;;
	*,ocfs2*) alone= ;;
	esac
	sample=
	if [ "$bytes" -ge 2097152 ]; then
		sample=$(hapair_sample "$1" 0 "$bytes" $alone)
		printf '%s\n' "$sample"
	fi
	case $found in *,drbd*) hapair_generation "$1" "$4" ;; esac
	case $found$sample in
	*sig=* | *=data* | *=unreadable*) hapair_identities "$disk" "$name" ;;
	esac
	return 0
}
END-OF-PROGRAM

keep partition device <<'END-OF-PROGRAM'
probe "$@"
END-OF-PROGRAM

keep boot-entry <<'END-OF-PROGRAM'
set -eu
menu=$1
new=$menu.hapair-new
change() { # change PROGRAM VALUE: leaves either the old menu or the new one, even if the power fails
    cp -p "$menu" "$new"
    awk "$1" "$2" "$menu" >"$new"
    sync
    mv -f "$new" "$menu"
}
change 'BEGIN { want = ARGV[1]; ARGV[1] = "" } /^# xenhopt=/ { print "# xenhopt=" want; next } { print }' "$2"
update-grub
number=$(awk '/^title[ \t]/ { n++ } /^kernel[ \t]+[^ \t]*\/xen[^\/ \t]*\.gz/ { print n - 1; exit }' "$menu")
[ -n "$number" ] || { echo "update-grub made no entry with Xen in $menu: is a kernel for Xen installed?" >&2; exit 1; }
change 'BEGIN { want = ARGV[1]; ARGV[1] = "" } /^default[ \t]/ && !seen { print "default\t\t" want; seen = 1; next } { print }' "$number"
sync
END-OF-PROGRAM

keep command <<'END-OF-PROGRAM'
set -e
kernel=$(uname -r)
export DEBIAN_FRONTEND=noninteractive
apt-get -q -y install "linux-headers-$kernel"
m-a --text-mode --non-inter -l "$kernel" a-i drbd8
depmod -a "$kernel"
END-OF-PROGRAM

keep kernel-module <<'END-OF-PROGRAM'
# $1 module, $2 init, $3 name of the file in the record
umask 022
if [ "$2" = systemd ]; then
	mkdir -p /etc/modules-load.d || exit 1
	file=/etc/modules-load.d/$1.conf
	# For undo: a file that existed before hapair must not be removed.
	[ -e "$file" ] || (umask 077; mkdir -p /var/lib/hapair/absent && : >"/var/lib/hapair/absent/$3") || exit 1
	printf '%s\n' "$1" >"$file.hapair-new" || exit 1
else
	file=/etc/modules
	{ [ ! -r "$file" ] || cat "$file"; printf '%s\n' "$1"; } >"$file.hapair-new" || exit 1
fi
mv "$file.hapair-new" "$file" && sync
END-OF-PROGRAM

keep drbd-metadata device <<'END-OF-PROGRAM'
seen=$1; shift
now=$(probe "$1" "$2" "$3" "$4")
if [ "$now" != "$seen" ]; then
	printf 'the content or use of %s has changed since the check; nothing was written.\nbefore:\n%s\nnow:\n%s\n' "$1" "$seen" "$now" >&2
	exit 1
fi

# Runs after the guard: $1 device, $2 its disk, $3 resource, $4 minor, $5 dialect, $6 consent; $now is the probe's output.
# The record `making` is written before drbdmeta writes, and `made` after it: a power cut in between leaves a device
# that is known to hold nothing but our own unfinished metadata, so the same command may carry on. The metadata's
# device UUID never changes, so it distinguishes our metadata from anybody else's, attached or not.
device=$1 resource=$3 name=$3 minor=$4 dialect=$5 consent=$6
records=/var/lib/hapair
umask 077
mkdir -p $records || exit 1
note() {
	printf '%s\n' "$2" >"$records/drbd-$resource.new" && sync "$records/drbd-$resource.new" &&
		mv "$records/drbd-$resource.new" "$records/drbd-$resource.$1" && sync $records
}
adm() {
	if [ "$dialect" = 8.0 ] && [ "$1" = create-md ]; then drbdadm -- --force create-md "$2"
	elif [ "$1" = create-md ]; then drbdadm create-md --force "$2"
	else drbdadm "$@"; fi </dev/null
}
# From now on, consent that uses any of the device's names is no longer valid.
spend() {
	real=$(readlink -f "$device")
	disk=$(printf '%s\n' "$now" | sed -n 's/^disk=//p')
	names=$(hapair_identities "$disk" "${real#/dev/}" | sed -n 's/^serial=\(.*[^ ]\) *$/\1/p; s/^link=\([^ ]*\) .*/\1/p')
	note spent "$names"
}
record() {
	uuid=$(hapair_signatures "$device" "$minor" | sed -n 's/^sig=[^,]*,\([0-9A-Fa-f]*\),.*,drbd$/\1/p' | head -n 1)
	[ -n "$uuid" ] || { echo "no DRBD metadata was found on $device" >&2; exit 1; }
	spend && note made "$uuid" && rm -f "$records/drbd-$resource.making"
}

note making "$(printf '%s\n' "$now" | sed -n 's/^identity=//p')" || exit 1
adm create-md "$resource" || exit $?
sync
record
END-OF-PROGRAM

keep node-record <<'END-OF-PROGRAM'
# $1 file, $2 line
umask 077
mkdir -p /var/lib/hapair || exit 1
printf '%s\n' "$2" >"/var/lib/hapair/$1.new" && sync "/var/lib/hapair/$1.new" &&
	mv "/var/lib/hapair/$1.new" "/var/lib/hapair/$1" && sync /var/lib/hapair
END-OF-PROGRAM

keep drbd-connection <<'END-OF-PROGRAM'
# managed ID: Pacemaker runs on this node, or will run once the node has booted, and its CIB has this resource. Then we leave
# the work to Pacemaker and wait: if both started the same thing at once, each would make the other fail.
# But while hapair keeps the cluster in maintenance mode (`hapair-takeover`), waiting would be useless: after a power failure
# in the middle of a takeover, it is hapair that restores what the node had.
managed() {
	grep -qF -e "id=\"$1\"" /var/lib/pacemaker/cib/cib.xml 2>/dev/null || return 1
	! grep -qF -e 'id="hapair-takeover"' -e 'id="hapair-new-key"' /var/lib/pacemaker/cib/cib.xml || return 1
	pidof pacemakerd >/dev/null 2>&1 && return 0
	command -v systemctl >/dev/null 2>&1 && systemctl is-enabled -q pacemaker 2>/dev/null || return 1
	case $(systemctl is-system-running 2>/dev/null) in
	initializing | starting) return 0 ;;
	esac
	return 1
}

# $1 resource, $2 minor
up=
while IFS= read -r line; do
	case $line in *"$2: cs:Unconfigured"*) ;; *"$2: cs:"*) [ "${line%%:*}" -eq "$2" ] && up=yes ;; esac
done </proc/drbd 2>/dev/null
if [ -z "$up" ] && managed "drbd-$1-clone"; then
	# The cluster may have given up on a disk that had no metadata yet.
	crm_resource --cleanup --resource "drbd-$1-clone" --node "$(uname -n)" >/dev/null 2>&1
	exit 0
fi
out=$(drbdadm adjust "$1" 2>&1 </dev/null)
code=$?
[ -z "$out" ] || printf '%s\n' "$out" | sed 's/--shared-secret=[^ ]*/--shared-secret=********/g' >&2
exit $code
END-OF-PROGRAM

keep drbd-sync <<'END-OF-PROGRAM'
# $1 resource, $2 minor, $3 dialect, $4 KiB per second
# Already in use (a running pair after a power cut): then the copy must not take the whole link.
while read -r what _; do
	[ "$what" = "/dev/drbd$2" ] && exit 0
done </proc/mounts
case $3 in
8.0) exec drbdsetup "/dev/drbd$2" syncer -r "$4K" ;;
8.4) exec drbdadm disk-options --c-plan-ahead=0 --resync-rate="$4k" "$1" ;;
*) exec drbdadm peer-device-options --c-plan-ahead=0 --resync-rate="$4k" "$1" ;;
esac
END-OF-PROGRAM

keep drbd-sync-2 <<'END-OF-PROGRAM'
state=$(drbdadm dstate "$1") || exit $?
gi=$(drbdadm get-gi "$1" </dev/null) || exit $?
[ "$state" = Inconsistent/Inconsistent ] || { echo "$1 is $state, not Inconsistent/Inconsistent: nothing was done" >&2; exit 1; }
case "
$gi" in
*"
0000000000000004:"*) ;;
*) echo "$1 has been in use before ($gi): nothing was done" >&2; exit 1 ;;
esac
END-OF-PROGRAM

keep drbd-sync-3 <<'END-OF-PROGRAM'
state=$(drbdadm dstate "$1") || exit $?
gi=$(drbdadm get-gi "$1" </dev/null) || exit $?
[ "$state" = Inconsistent/Inconsistent ] || { echo "$1 is $state, not Inconsistent/Inconsistent: nothing was done" >&2; exit 1; }
case "
$gi" in
*"
0000000000000004:"*) ;;
*) echo "$1 has been in use before ($gi): nothing was done" >&2; exit 1 ;;
esac

if [ "$2" = 8.0 ]; then exec drbdadm -- --overwrite-data-of-peer primary "$1"; fi
# DRBD 8.4 has a role for each volume, so a new one can be forced while its guest runs on the peer.
case $2.$3.$1 in 8.4.true.*/*) drbdadm primary --force "$1" && drbdadm secondary "$1"; exit ;; esac
resource=${1%%/*}
case $3.$(drbdadm role "$resource" | head -n 1) in
true.Secondary*) drbdadm primary --force "$resource" && drbdadm secondary "$resource" ;;
*) drbdadm primary --force "$resource" ;;
esac
END-OF-PROGRAM

keep drbd-role <<'END-OF-PROGRAM'
# managed ID: Pacemaker runs on this node, or will run once the node has booted, and its CIB has this resource. Then we leave
# the work to Pacemaker and wait: if both started the same thing at once, each would make the other fail.
# But while hapair keeps the cluster in maintenance mode (`hapair-takeover`), waiting would be useless: after a power failure
# in the middle of a takeover, it is hapair that restores what the node had.
managed() {
	grep -qF -e "id=\"$1\"" /var/lib/pacemaker/cib/cib.xml 2>/dev/null || return 1
	! grep -qF -e 'id="hapair-takeover"' -e 'id="hapair-new-key"' /var/lib/pacemaker/cib/cib.xml || return 1
	pidof pacemakerd >/dev/null 2>&1 && return 0
	command -v systemctl >/dev/null 2>&1 && systemctl is-enabled -q pacemaker 2>/dev/null || return 1
	case $(systemctl is-system-running 2>/dev/null) in
	initializing | starting) return 0 ;;
	esac
	return 1
}

managed "drbd-$1-clone" && exit 0
for try in 1 2 3 4 last; do
	now=$(drbdadm dstate "$1") || exit $?
	[ "$now" = UpToDate/UpToDate ] || { echo "$1 is $now, not UpToDate/UpToDate: it was not promoted" >&2; exit 1; }
	[ $try != last ] || exec drbdadm primary "$1"
	drbdadm primary "$1" 2>/dev/null && exit
	sleep 1
done
END-OF-PROGRAM

keep filesystem device <<'END-OF-PROGRAM'
seen=$1; shift
now=$(probe "$1" "$2" "$3" "$4")
if [ "$now" != "$seen" ]; then
	printf 'the content or use of %s has changed since the check; nothing was written.\nbefore:\n%s\nnow:\n%s\n' "$1" "$seen" "$now" >&2
	exit 1
fi

# Runs after the guard: $1 device, $3 resource, $5 label, $6 cluster, $7 stack, $8 slots, $9 usage or nothing, $10 consent or
# nothing; $now is the probe's output. The UUID is chosen and recorded before mkfs writes: a superblock that has it but was never
# recorded as made is left over from an interrupted mkfs, and nothing can have been stored on it.
device=$1 resource=$3 name=$3-filesystem label=$5 cluster=$6 stack=$7 slots=$8 usage=$9
shift 9
consent=$1
records=/var/lib/hapair
umask 077
mkdir -p $records || exit 1
note() {
	printf '%s\n' "$2" >"$records/ocfs2-$resource.new" && sync "$records/ocfs2-$resource.new" &&
		mv "$records/ocfs2-$resource.new" "$records/ocfs2-$resource.$1" && sync $records
}
if [ -n "$consent" ]; then
	:
	
# Erases the device. Runs after the guard, with $device, $records, $consent and $name set. It first saves the first and the
# last MiB, the partition table, and the output of the probe.
n=1
while [ -e "$records/erased-$name-$n.txt" ]; do n=$((n + 1)); done
keep=$records/erased-$name-$n
bytes=$(printf '%s\n' "$now" | sed -n 's/^size=//p')
tail=$((bytes / 1048576 - 1))
rest=$((bytes - (tail + 1) * 1048576))
rm -f "$keep.sfdisk"
if command -v sfdisk >/dev/null 2>&1; then sfdisk -d "$device" >"$keep.sfdisk" 2>/dev/null || rm -f "$keep.sfdisk"; fi
dd if="$device" of="$keep.head" bs=1M count=1 2>/dev/null &&
	dd if="$device" of="$keep.tail" bs=1M skip=$tail 2>/dev/null &&
	printf '%s\nconsent=%s\ntime=%s\n' "$now" "$consent" "$(date -u +%Y-%m-%dT%H:%M:%SZ)" >"$keep.new" && sync &&
	mv "$keep.new" "$keep.txt" && sync ||
	{ echo "the first and last MiB of $device could not be saved as $keep.*; nothing was written to it" >&2; exit 1; }
[ "$(wc -c <"$keep.head")" -eq 1048576 ] && [ "$(wc -c <"$keep.tail")" -eq $((1048576 + rest)) ] ||
	{ echo "$keep.* are incomplete; nothing was written to $device" >&2; exit 1; }
# wipefs opens the device exclusively: if something has started to use it in the meantime, wipefs fails before writing anything.
if command -v wipefs >/dev/null 2>&1; then wipefs -q -a "$device" || exit 1; fi
dd if=/dev/zero of="$device" bs=1M count=1 conv=notrunc 2>/dev/null || exit 1
dd if=/dev/zero of="$device" bs=1M seek=$tail count=1 conv=notrunc 2>/dev/null || exit 1
[ $rest -eq 0 ] || dd if=/dev/zero of="$device" bs=512 seek=$(((tail + 1) * 2048)) count=$((rest / 512)) conv=notrunc 2>/dev/null || exit 1
sync

elif hapair_attr "$records/ocfs2-$resource.making"; then
	# Left over from an interrupted mkfs.
	if command -v wipefs >/dev/null 2>&1; then wipefs -q -a -t ocfs2 "$device" || exit 1; fi
fi
if [ -n "$stack" ]; then
	IFS= read -r uuid </proc/sys/kernel/random/uuid
	uuid=$(printf '%s' "$uuid" | tr -d - | tr a-f A-F)
else
	# mkfs.ocfs2 1.3 accepts no UUID: it is read afterwards.
	uuid=unknown
fi
note making "$uuid" || exit 1
# vmstore needs at least 2 GiB.
bytes=$(printf '%s\n' "$now" | sed -n 's/^size=//p')
[ "${bytes:-0}" -ge 2147483648 ] || usage=
set -- -b 4K -N "$slots" -L "$label"
[ "$uuid" = unknown ] || set -- "$@" -U "$uuid"
if [ -n "$usage" ]; then set -- "$@" -T "$usage"; else set -- "$@" -C 4K; fi
# By default, a journal has 32 bits for the number of a block (of 4 KiB): that is enough up to 16 TiB.
size=$(printf '%s\n' "$now" | sed -n 's/^size=//p')
[ "$((${size:-0} / 4096))" -le 4294967295 ] || set -- "$@" -J block64
[ -n "$stack" ] && set -- "$@" --cluster-stack="$stack" --cluster-name="$cluster"
mkfs.ocfs2 "$@" "$device" </dev/null || exit $?
sync
if [ "$uuid" = unknown ]; then
	uuid=$(debugfs.ocfs2 -n -R "stats -h" "$device" 2>/dev/null | sed -n 's/^[[:space:]]*UUID: *//p' | tr -d -)
	[ -n "$uuid" ] || { echo "no OCFS2 was found on $device after mkfs.ocfs2" >&2; exit 1; }
fi
note made "$uuid" && rm -f "$records/ocfs2-$resource.making"
END-OF-PROGRAM

keep mount <<'END-OF-PROGRAM'
# managed ID: Pacemaker runs on this node, or will run once the node has booted, and its CIB has this resource. Then we leave
# the work to Pacemaker and wait: if both started the same thing at once, each would make the other fail.
# But while hapair keeps the cluster in maintenance mode (`hapair-takeover`), waiting would be useless: after a power failure
# in the middle of a takeover, it is hapair that restores what the node had.
managed() {
	grep -qF -e "id=\"$1\"" /var/lib/pacemaker/cib/cib.xml 2>/dev/null || return 1
	! grep -qF -e 'id="hapair-takeover"' -e 'id="hapair-new-key"' /var/lib/pacemaker/cib/cib.xml || return 1
	pidof pacemakerd >/dev/null 2>&1 && return 0
	command -v systemctl >/dev/null 2>&1 && systemctl is-enabled -q pacemaker 2>/dev/null || return 1
	case $(systemctl is-system-running 2>/dev/null) in
	initializing | starting) return 0 ;;
	esac
	return 1
}

# $1 device, $2 path, $3 type, $4 options, $5 id of Pacemaker's resource
[ -n "$5" ] && managed "$5" && exit 0
mkdir -p "$2" || exit 1
while read -r what where _; do
	[ "$where" = "$2" ] && { echo "$what was mounted on $2 meanwhile" >&2; exit 1; }
done </proc/mounts
# Two Primaries that don't see each other would write conflicting data to one file system.
case $1 in
/dev/drbd[0-9]*)
	while read -r minor cs _ ds _; do
		[ "$minor" = "${1#/dev/drbd}:" ] || continue
		case $cs/$ds in
		cs:Connected/ds:UpToDate/UpToDate) ;;
		*) echo "DRBD is $cs $ds: it must be connected and UpToDate on both sides before $1 is mounted" >&2; exit 1 ;;
		esac
	done </proc/drbd
	;;
esac
# The peer may have written the file system through DRBD while something here (udev) held the device open: then old data
# is still in this node's cache, and mount would find no superblock.
blockdev --flushbufs "$1"
exec mount -t "$3" ${4:+-o "$4"} "$1" "$2"
END-OF-PROGRAM

keep cross-read <<'END-OF-PROGRAM'
# $1 mount point, $2 own name
grep -qF " $1 " /proc/mounts || { echo "nothing is mounted on $1" >&2; exit 1; }
read -r word </proc/sys/kernel/random/uuid
printf '%s %s\n' "$2" "$word" >"$1/.hapair-$2.new" && mv "$1/.hapair-$2.new" "$1/.hapair-$2" && sync
END-OF-PROGRAM

keep ssh-key <<'END-OF-PROGRAM'
set -eu
umask 077
mkdir -p "$1"
key=$1/id_$3
new=$1/.id_$3.hapair-new
[ ! -e "$key" ] || exit 0
rm -f "$new" "$new.pub"
ssh-keygen -q -t "$3" -N '' -C "$2" -f "$new" </dev/null
sync "$new" "$new.pub"
if [ -e "$key.pub" ]; then
    mv "$key.pub" "$key.pub.without-private-key"
fi
mv "$new.pub" "$key.pub"
ln "$new" "$key"
rm -f "$new"
sync "$1"
END-OF-PROGRAM

keep ssh-trust <<'END-OF-PROGRAM'
# Prints authorized_keys with the key $1 added, unless it is already there, with or without options. The comment $2 tells
# whose key it is, once that machine is gone.
[ -n "$1" ] || { echo 'root of the other node has no key yet' >&2; exit 1; }
key=$1 comment=$2 awk '
BEGIN { split(ENVIRON["key"], word, " ") }
{ print }
$1 !~ /^#/ { for (i = 1; i <= NF; i++) if ($i == word[2]) there = 1 }
END { if (!there) print word[1], word[2], ENVIRON["comment"] }'
END-OF-PROGRAM

keep ssh-trust-look <<'END-OF-PROGRAM'
key=$1/hapair_$2
[ -e "$key" ] || key=$1/id_$2
[ -e "$key" ] || exit 3
exec ssh-keygen -y -P '' -f "$key" </dev/null
END-OF-PROGRAM

keep ssh-trust-2 <<'END-OF-PROGRAM'
# Prints known_hosts with the host keys $1, one per line, for the names $2... Other keys for these names are stale and are removed;
# lines for other hosts, and lines with a marker, stay. Names may be hashed: ssh-keygen finds the lines for them.
keys=$1
shift
[ -n "$keys" ] || { echo 'the other node has no host keys' >&2; exit 1; }
lines=$(for name; do ssh-keygen -F "$name" -f "$file" 2>/dev/null; done | sed -n 's/^# Host .* found: line \([0-9]*\).*/\1/p')
keys=$keys names=$* lines=$lines awk '
BEGIN {
    names = split(ENVIRON["names"], name, " ")
    for (i = 1; i <= names; i++) ours[name[i]] = 1
    count = split(ENVIRON["lines"], line, " ")
    for (i = 1; i <= count; i++) found[line[i]] = 1
    count = split(ENVIRON["keys"], line, "\n")
    for (i = 1; i <= count; i++) if (split(line[i], word, " ") > 1) {
        keys++
        kind[keys] = word[1]
        key[keys] = word[2]
        good[word[2]] = 1
    }
}
!(NR in found) || $1 ~ /^[#@]/ { print; next }
$1 ~ /^[|]/ {
    # It can not be seen which of the names it is for; a line with a good key stays.
    if ($3 in good) { print; hashed[$3]++ }
    next
}
{
    count = split($1, host, ",")
    others = ""
    mine = 0
    for (i = 1; i <= count; i++) {
        if (host[i] in ours) mine++
        else others = others (others == "" ? "" : ",") host[i]
    }
    if (mine && !($3 in good)) {
        place = index($0, $1)
        if (others != "") print substr($0, 1, place - 1) others substr($0, place + length($1))
        next
    }
    for (i = 1; i <= count; i++) there[host[i], $3] = 1
    print
}
END {
    for (i = 1; i <= keys; i++) {
        # Two hashed lines with the same key are one for each name.
        if (hashed[key[i]] >= names) continue
        missing = ""
        for (j = 1; j <= names; j++)
            if (!((name[j], key[i]) in there)) missing = missing (missing == "" ? "" : ",") name[j]
        if (missing != "") print missing " " kind[i] " " key[i]
    }
}'
END-OF-PROGRAM

# === The secrets: this part asks for those that it can't find

secrets() {
    hapair_secret_drbd=$(head -c 20 /dev/urandom | od -An -tx1 | tr -d ' \n')
    export hapair_secret_drbd
    hapair_secret_heartbeat=$(head -c 20 /dev/urandom | od -An -tx1 | tr -d ' \n')
    export hapair_secret_heartbeat
}
secrets


# === system-disks: Partition and format the system disks
# skipped: only with `system_disks` in the answers


# === system-files: Install Debian
# skipped: only with `system_disks` in the answers


# === system-start: Start the installed system
# skipped: only with `system_disks` in the answers


# === prepare: Repair what the installer has left unfit for a server
# skipped: only with `fix` in the answers


# === addresses: Give the network interfaces static addresses, one node after the other
# skipped: only with `interfaces` in the answers


# === hosts: Give both nodes their names and let them find each other
#
# DRBD, OCFS2 and the cluster all identify a node by what `uname -n` prints: the name in their configuration files must
# match it. Both names must resolve to the addresses of the cluster's own network, without a name server, since the
# cluster has to work when the name server does not.
#
# Warning: A node that already runs a cluster or DRBD under another name is refused, not renamed.

# name this node node1, and put both names into /etc/hosts
on 1 sh -c "$(program host-names)" sh /etc/hosts %2Fetc%2Fhosts "$(program file)" "$(program host-names-2)" node1 192.0.2.1 node2 192.0.2.2
write 1 /etc/hostname 0644 root:root %2Fetc%2Fhostname '' <<'END'
node1
END
on 1 hostname node1
on 1 sh -c '[ ! -d "${1%/*}" ] || echo '\''manage_etc_hosts: false'\'' >"$1"' sh /etc/cloud/cloud.cfg.d/99-hapair.cfg
on 2 sh -c "$(program host-names)" sh /etc/hosts %2Fetc%2Fhosts "$(program file)" "$(program host-names-2)" node2 192.0.2.2 node1 192.0.2.1
write 2 /etc/hostname 0644 root:root %2Fetc%2Fhostname '' <<'END'
node2
END
on 2 hostname node2
on 2 sh -c '[ ! -d "${1%/*}" ] || echo '\''manage_etc_hosts: false'\'' >"$1"' sh /etc/cloud/cloud.cfg.d/99-hapair.cfg

# To check that it worked: `uname -n` on each node; `getent hosts node2` on node1 prints the address from the answers, and the other way round


# === network: Create the bridges for the VMs, one node after the other
# skipped: only with `networks` in the answers


# === encryption: Give the nodes the key of their encrypted disks
# skipped: only with `encryption` in the answers


# === partition: Find or create the partition for DRBD
#
# DRBD mirrors one partition of each node to the other. The partition must exist on both nodes, hold nothing that
# anybody wants to keep, and have the same usable size: DRBD uses only the size of the smaller partition, and refuses a
# peer that becomes smaller later. This step never writes to the partition itself, and changes no existing entry of a
# partition table.
#
# Warning: Disk names can change. A name under /dev/disk/by-id always means the same disk; /dev/sda3 may mean another one after any boot of a node with several disks.

# install util-linux
give both sh -c "$(program packages)" sh '' 'corosync pacemaker heartbeat' util-linux <"$work/program-packages-input"
# wait: the packages to be installed
wait_for both 7200 'rc=; [ ! -r /run/hapair/packages.rc ] || read -r rc _ </run/hapair/packages.rc
[ "${rc:-0}" = 0 ] || { tail -n 9 /run/hapair/packages.err; exit 100; }
[ -n "$rc" ]'

# partition /dev/sda3 of equal size on both nodes
look both sh -c "$(program partition)" sh /dev/sda3 /dev/sda r0 0
# This part ends with a question.
decide '/dev/sda3 must exist on both nodes, with the same size, and must not be in use. Everything on it is lost after this.'


# === After the answer: partition /dev/sda3 of equal size on both nodes
on both sh -c '[ -b "$1" ] || { echo "there is no $1" >&2; exit 1; }' sh /dev/sda3

# To check that it worked: `lsblk -b -o NAME,SIZE,FSTYPE,MOUNTPOINTS` shows the partition on both nodes with the same size, no file system of its own and no mount point (Ubuntu 7.10 has no lsblk: `sfdisk -s /dev/sda3`, `cat /proc/mounts /proc/swaps`)


# === xen: Install the hypervisor and boot it by default
#
# Xen runs below Linux: the machine boots Xen, and Xen boots Linux as its privileged domain (dom0). So the boot loader
# must choose Xen, and dom0 must be told how much memory it may use: without `dom0_mem` dom0 takes all memory, and has
# to give some back, slowly, for each virtual machine.
#
# Warning: With Secure Boot on, GRUB refuses to load Xen. Such a node is refused.

# install ubuntu-xen-server and 10 more packages
give both sh -c "$(program packages)" sh '' 'corosync pacemaker heartbeat' ubuntu-xen-server drbd8-utils drbd8-source module-assistant build-essential ocfs2-tools heartbeat-2 stonith at 'busybox-static|busybox' cpio <"$work/program-packages-input"
# wait: the packages to be installed
wait_for both 7200 'rc=; [ ! -r /run/hapair/packages.rc ] || read -r rc _ </run/hapair/packages.rc
[ "${rc:-0}" = 0 ] || { tail -n 9 /run/hapair/packages.err; exit 100; }
[ -n "$rc" ]'

# write /etc/xen/xend-config.sxp
write 1 /etc/xen/xend-config.sxp 0644 root:root %2Fetc%2Fxen%2Fxend-config.sxp '' <<'END'
# Made by hapair 0.4.0. xend refuses to take over a running VM unless it is told to listen.
(xend-relocation-server yes)
(xend-relocation-port 8002)
# Only on the cluster's own network, and only for these two: whoever may connect here can put a VM on this machine.
(xend-relocation-address '192.0.2.1')
(xend-relocation-hosts-allow '^localhost$ ^localhost\\.localdomain$ ^node1$ ^node2$ ^192\\.0\\.2\\.1$ ^192\\.0\\.2\\.2$')
# Renames eth0 and puts a bridge in its place when xend starts: long before DRBD and Heartbeat do.
(network-script network-bridge)
(vif-script vif-bridge)
(dom0-min-mem 1024)
(dom0-cpus 0)
(vncpasswd '')
END
write 2 /etc/xen/xend-config.sxp 0644 root:root %2Fetc%2Fxen%2Fxend-config.sxp '' <<'END'
# Made by hapair 0.4.0. xend refuses to take over a running VM unless it is told to listen.
(xend-relocation-server yes)
(xend-relocation-port 8002)
# Only on the cluster's own network, and only for these two: whoever may connect here can put a VM on this machine.
(xend-relocation-address '192.0.2.2')
(xend-relocation-hosts-allow '^localhost$ ^localhost\\.localdomain$ ^node1$ ^node2$ ^192\\.0\\.2\\.1$ ^192\\.0\\.2\\.2$')
# Renames eth0 and puts a bridge in its place when xend starts: long before DRBD and Heartbeat do.
(network-script network-bridge)
(vif-script vif-bridge)
(dom0-min-mem 1024)
(dom0-cpus 0)
(vncpasswd '')
END

# make Xen GRUB's default entry
on both sh -c "$(program boot-entry)" sh /boot/grub/menu.lst dom0_mem=1024M

# To check that it worked: `grep -m1 'multiboot2.*xen' /boot/grub/grub.cfg` shows dom0_mem; the last `set default=` in that file names the entry with Xen (Ubuntu 7.10: `default` in /boot/grub/menu.lst is the number of the entry with xen-3.1.gz, counted from 0)


# === xen-boot: Boot both nodes into Xen, one after the other
#
# Xen starts only with a reboot. The second node reboots only when the first is back, so one node is always up, and a
# mistake in the boot loader's configuration affects only one node.
#
# Warning: Both nodes reboot. Whatever else runs on them is stopped.

# the first node: reboot into Xen
on 1 sh -c 'setsid sh -c '\''sleep 1; exec shutdown -r now'\'' </dev/null >/dev/null 2>&1 &' sh
# wait: the node to come back under Xen
wait_for 1 900 'grep -q control_d /proc/xen/capabilities'

# the first node: make xend accept VMs from the other node
unless 1 'grep -q '\'' [0-9A-F]*:1F42 [0-9A-F]*:0000 0A '\'' /proc/net/tcp' /etc/init.d/xend restart
# wait: "make xend accept VMs from the other node" to take effect
wait_for 1 60 'grep -q '\'' [0-9A-F]*:1F42 [0-9A-F]*:0000 0A '\'' /proc/net/tcp'

# the second node: reboot into Xen
on 2 sh -c 'setsid sh -c '\''sleep 1; exec shutdown -r now'\'' </dev/null >/dev/null 2>&1 &' sh
# wait: the node to come back under Xen
wait_for 2 900 'grep -q control_d /proc/xen/capabilities'

# the second node: make xend accept VMs from the other node
unless 2 'grep -q '\'' [0-9A-F]*:1F42 [0-9A-F]*:0000 0A '\'' /proc/net/tcp' /etc/init.d/xend restart
# wait: "make xend accept VMs from the other node" to take effect
wait_for 2 60 'grep -q '\'' [0-9A-F]*:1F42 [0-9A-F]*:0000 0A '\'' /proc/net/tcp'

# To check that it worked: `xl info` shows xen_version, `xl list` shows Domain-0 (Ubuntu 7.10: `xm info`, `xm list`)


# === watchdog: Let each node's watchdog reset it once
# skipped: only with watchdog: set


# === drbd-module: Load DRBD's kernel module, now and at boot
#
# DRBD does its work in the kernel. The module must exist for the running kernel (under Xen: the kernel of dom0), be
# loaded, and be loaded again at each boot. The module's version decides which dialect DRBD's configuration file is
# written in, whatever version the tools have.

# install drbd8-utils and 3 more packages
give both sh -c "$(program packages)" sh '' 'corosync pacemaker heartbeat' drbd8-utils drbd8-source module-assistant build-essential <"$work/program-packages-input"
# wait: the packages to be installed
wait_for both 7200 'rc=; [ ! -r /run/hapair/packages.rc ] || read -r rc _ </run/hapair/packages.rc
[ "${rc:-0}" = 0 ] || { tail -n 9 /run/hapair/packages.err; exit 100; }
[ -n "$rc" ]'

# build the drbd module for the running kernel
unless both 'built=$(modinfo -F vermagic drbd 2>/dev/null) && [ "${built%% *}" = "$(uname -r)" ]' sh -c "$(program command)"

# load the kernel module drbd, now and at boot
on both modprobe drbd
on both sh -c "$(program kernel-module)" sh drbd sysv %2Fetc%2Fmodules-load.d%2Fdrbd.conf

# To check that it worked: `cat /proc/drbd` shows `version: 8.4.11` or similar on both nodes (Ubuntu 7.10: 8.0.3)


# === o2cb: Bring up o2cb, the cluster layer of OCFS2
#
# OCFS2 lets both nodes mount the same file system at the same time. Its own cluster layer, o2cb, must know both nodes
# by their numbers, names and addresses, and be online on both, before anything can be mounted. A node that can't write
# its heartbeat to the disk for a minute resets itself, so that it can't write to the disk after the other node has
# declared it dead.

# install ocfs2-tools
give both sh -c "$(program packages)" sh '' 'corosync pacemaker heartbeat' ocfs2-tools <"$work/program-packages-input"
# wait: the packages to be installed
wait_for both 7200 'rc=; [ ! -r /run/hapair/packages.rc ] || read -r rc _ </run/hapair/packages.rc
[ "${rc:-0}" = 0 ] || { tail -n 9 /run/hapair/packages.err; exit 100; }
[ -n "$rc" ]'

# write /etc/ocfs2/cluster.conf
write both /etc/ocfs2/cluster.conf 0644 root:root %2Fetc%2Focfs2%2Fcluster.conf '' <<'END'
node:
	ip_port = 7777
	ip_address = 192.0.2.1
	number = 0
	name = node1
	cluster = ocfs2

node:
	ip_port = 7777
	ip_address = 192.0.2.2
	number = 1
	name = node2
	cluster = ocfs2

cluster:
	node_count = 2
	name = ocfs2
END

# write /etc/default/o2cb
write both /etc/default/o2cb 0644 root:root %2Fetc%2Fdefault%2Fo2cb '' <<'END'
# Written by hapair. The values must be the same on both nodes, or mounting fails.
# "true" exactly: with anything else the start script says nothing and does nothing.
O2CB_ENABLED=true
O2CB_STACK=o2cb
O2CB_BOOTCLUSTER=ocfs2
# A node that can't write its heartbeat to the disk for (76 - 1) * 2 = 150 seconds resets itself. DRBD stops all writing
# while a lost peer is being fenced, which may take stonith-timeout (120 s): with less, the survivor would reset itself too.
O2CB_HEARTBEAT_THRESHOLD=76
# A node that has been silent for so long counts as cut off, and so does one whose kernel is back and refuses the old connection.
# 156 seconds later the node with the higher number resets itself unless the other's heartbeat has been found dead by then: that
# takes 150 seconds from when the fencing is over, since nobody can look at heartbeats before. So this must be longer than fencing
# and those 150 seconds take; and a machine that boots faster than it is fenced must not refuse meanwhile: let it wait in its
# boot loader for a minute, or it costs the other one a reset too.
O2CB_IDLE_TIMEOUT_MS=300000
O2CB_KEEPALIVE_DELAY_MS=2000
O2CB_RECONNECT_DELAY_MS=2000
END

# bring o2cb online
unless both '/etc/init.d/o2cb status | grep -q "Checking O2CB cluster .*: Online"' /etc/init.d/o2cb restart
# wait: "bring o2cb online" to take effect
wait_for both 30 '/etc/init.d/o2cb status | grep -q "Checking O2CB cluster .*: Online"'

# To check that it worked: `o2cb cluster-status` says `Cluster 'ocfs2' is online` on both nodes (Ubuntu 7.10: `/etc/init.d/o2cb status` shows `Online`; its exit code does not show the state)


# === link-encryption: Encrypt the link between the nodes
# skipped: only with a link that has no cable of its own, or with `link_encryption: always`


# === drbd-resource: Configure the DRBD resource and connect both sides
#
# The DRBD resource defines which device of each node is mirrored, and over which addresses. Its configuration file must
# be the same on both nodes. DRBD's own metadata is created at the end of the device, once: if the metadata were
# recreated, DRBD would no longer know which node has the good data. Without `allow-two-primaries` the second node could
# never be Primary, and live migration would be impossible.
#
# Warning: The contents of the device are lost, if the answers consent to that by naming it (`erase`). Its first and last MiB are kept in /var/lib/hapair. Such a consent is valid once, and never covers data of this cluster.

# write /etc/drbd.conf
filled >"$work/text" <<'END'
# Written by hapair. The same file on both nodes.
global {
    usage-count no;
}
resource r0 {
    protocol C;
    handlers {
        # A Primary whose own data are not complete and that loses its peer can do nothing but harm.
        pri-on-incon-degr "echo o > /proc/sysrq-trigger ; halt -f";
        pri-lost-after-sb "echo o > /proc/sysrq-trigger ; halt -f";
    }
    startup {
        # The default is to wait for the peer for ever.
        wfc-timeout 120;
        degr-wfc-timeout 120;
    }
    disk {
        on-io-error detach;
    }
    net {
        allow-two-primaries;
        after-sb-0pri discard-zero-changes;
        after-sb-1pri consensus;
        after-sb-2pri disconnect;
        rr-conflict disconnect;
        cram-hmac-alg sha1;
        shared-secret "hapair_secret_drbd";
    }
    syncer {
        rate 10240K;
        al-extents 257;
    }
    on node1 {
        device /dev/drbd0;
        disk /dev/sda3;
        address 192.0.2.1:7788;
        meta-disk internal;
    }
    on node2 {
        device /dev/drbd0;
        disk /dev/sda3;
        address 192.0.2.2:7788;
        meta-disk internal;
    }
}
END
write both /etc/drbd.conf 0600 root:root %2Fetc%2Fdrbd.conf '' <"$work/text"

# create DRBD metadata of r0 on /dev/sda3
on 1 sh -c "$(program drbd-metadata)" sh "$(look 1 sh -c "$(program partition)" sh /dev/sda3 /dev/sda r0 0)" /dev/sda3 /dev/sda r0 0 8.0 ''
on 2 sh -c "$(program drbd-metadata)" sh "$(look 2 sh -c "$(program partition)" sh /dev/sda3 /dev/sda r0 0)" /dev/sda3 /dev/sda r0 0 8.0 ''

# record on each node the UUID of its peer's DRBD metadata of r0
on 2 sh -c "$(program node-record)" sh drbd-r0.peer "$(look 1 cat /var/lib/hapair/drbd-r0.made)"
on 1 sh -c "$(program node-record)" sh drbd-r0.peer "$(look 2 cat /var/lib/hapair/drbd-r0.made)"

# bring up and connect the DRBD resource r0
on both sh -c "$(program drbd-connection)" sh r0 0
# wait: DRBD to connect node1 and node2 (TCP port 7788 must be open in both directions)
wait_for 1 300 'drbdadm cstate r0 | grep -q -e Connected -e Sync'

# To check that it worked: `cat /proc/drbd` shows `cs:Connected` on both nodes; `sha256sum` of the configuration is the same on both


# === drbd-sync: Synchronise both sides of the mirror
#
# After `create-md` both sides are Inconsistent: neither is known to be good. One of them has to be declared the good
# one, once, and copied to the other. A node may become Primary only on good data. With `initial_sync: skip` both are
# declared equal instead. That is safe if both devices are new, since a file system is created on them afterwards.
#
# Warning: Copying a large device takes hours. You may stop hapair meanwhile; the copy goes on, and the same command continues the install.

# synchronise both sides of r0
on both sh -c "$(program drbd-sync)" sh r0 0 8.0 112640
on 2 sh -c "$(program drbd-sync-2)" sh r0 8.0 false
on 1 sh -c "$(program drbd-sync-3)" sh r0 8.0 false
# wait: r0 to be UpToDate on both nodes
wait_for 1 604800 '[ "$(drbdadm dstate r0)" = UpToDate/UpToDate ]'

# bring up and connect the DRBD resource r0
on both sh -c "$(program drbd-connection)" sh r0 0
# wait: DRBD to connect node1 and node2 (TCP port 7788 must be open in both directions)
wait_for 1 300 'drbdadm cstate r0 | grep -q -e Connected -e Sync'

# To check that it worked: `cat /proc/drbd` shows `ds:UpToDate/UpToDate` on both nodes


# === drbd-promote: Make both nodes Primary
#
# Only a Primary may write to /dev/drbd0. Both nodes are Primary at the same time, because during a live migration the
# virtual machine has its disk open on both for a moment, and because OCFS2 is mounted on both.

# promote r0 to Primary
on both sh -c "$(program drbd-role)" sh r0

# To check that it worked: `cat /proc/drbd` shows `Primary/Primary` on both nodes


# === mkfs: Create the cluster file system
#
# The OCFS2 file system is created once, on one node, on the DRBD device (never on the partition beneath it); DRBD
# copies it to the other node. Its label is the cluster's name, and it has slots for two nodes. It belongs to o2cb's
# cluster, so that no other cluster can mount it by mistake.

# create OCFS2 on /dev/drbd0
on 1 sh -c "$(program filesystem)" sh "$(look 1 sh -c "$(program partition)" sh /dev/drbd0 '' r0 '')" /dev/drbd0 '' r0 '' ocfs2 ocfs2 '' 2 '' ''

# record on both nodes the UUID of the file system on r0
on 2 sh -c "$(program node-record)" sh ocfs2-r0.made "$(look 1 cat /var/lib/hapair/ocfs2-r0.made)"

# bring up and connect the DRBD resource r0
on both sh -c "$(program drbd-connection)" sh r0 0
# wait: DRBD to connect node1 and node2 (TCP port 7788 must be open in both directions)
wait_for 1 300 'drbdadm cstate r0 | grep -q -e Connected -e Sync'

# To check that it worked: `mounted.ocfs2 -d /dev/drbd0` shows the stack o2cb, the cluster ocfs2 and the label


# === mount: Mount the file system on both nodes
#
# The configuration and the disks of the virtual machines are stored on the shared file system, at the same path on both
# nodes. What one node writes, the other must be able to read at once: hapair tests that with a small file from each
# node.

# mount /dev/drbd0 on /drbd0
on both sh -c "$(program mount)" sh /dev/drbd0 /drbd0 ocfs2 noatime,_netdev fs-r0-clone

# check that each node reads what the other writes under /drbd0
on 1 sh -c "$(program cross-read)" sh /drbd0 node1
on 2 sh -c "$(program cross-read)" sh /drbd0 node2
# wait: each node to read what the other wrote
wait_for 1 60 '[ -s /drbd0/.hapair-node1 ] && [ -s /drbd0/.hapair-node2 ]'

# To check that it worked: `mount | grep ocfs2` on both nodes; a file written on one node is visible on the other


# === ssh-keys: Let root on each node log in to the other
#
# Live migration with Xen needs a login: `xl migrate` sends the memory of a running machine through SSH, as root, and
# nobody is there to answer a prompt. The tutorial's fencing (external/ssh) logs in as well. So each node must know the
# other's root key and host key.
#
# Warning: Whoever becomes root on one node is root on the other. In a pair that shares its storage that is the case anyway.

# create an SSH key for root
on 1 sh -c "$(program ssh-key)" sh /root/.ssh root@node1 rsa
on 2 sh -c "$(program ssh-key)" sh /root/.ssh root@node2 rsa

# let root of node1 and node2 log in to the other node without a prompt
on 1 install -d -m 0700 -o root -g root /root/.ssh
on 1 sh -c "$(program host-names)" sh /root/.ssh/authorized_keys %2Froot%2F.ssh%2Fauthorized_keys "$(program file)" "$(program ssh-trust)" "$(look 2 sh -c "$(program ssh-trust-look)" sh /root/.ssh rsa)" root@node2
on 1 chmod 0600 /root/.ssh/authorized_keys
on 1 sh -c "$(program host-names)" sh /root/.ssh/known_hosts %2Froot%2F.ssh%2Fknown_hosts "$(program file)" "$(program ssh-trust-2)" "$(look 2 sh -c 'cat /etc/ssh/ssh_host_*_key.pub' sh)" node2 192.0.2.2
on 2 install -d -m 0700 -o root -g root /root/.ssh
on 2 sh -c "$(program host-names)" sh /root/.ssh/authorized_keys %2Froot%2F.ssh%2Fauthorized_keys "$(program file)" "$(program ssh-trust)" "$(look 1 sh -c "$(program ssh-trust-look)" sh /root/.ssh rsa)" root@node1
on 2 chmod 0600 /root/.ssh/authorized_keys
on 2 sh -c "$(program host-names)" sh /root/.ssh/known_hosts %2Froot%2F.ssh%2Fknown_hosts "$(program file)" "$(program ssh-trust-2)" "$(look 1 sh -c 'cat /etc/ssh/ssh_host_*_key.pub' sh)" node1 192.0.2.1

# To check that it worked: `ssh -o BatchMode=yes root@node2 uname -n` on node1 prints node2, and the other way round


# === witness: Give a third machine a vote
# skipped: only with witness: set or removed


# === program: Put hapair on both nodes
# skipped: only with init: systemd


# === messaging: Form the cluster
#
# Each node must know at all times whether the other one is alive, and both must agree on which node coordinates the
# cluster. On Debian Corosync provides this (it replaced Heartbeat), and Pacemaker on top of it decides what runs where.
# Messages are encrypted and authenticated with a shared key: otherwise anybody on that network could take part. With a
# second link, one pulled cable does not look like a dead node.
#
# Warning: A node that already belongs to another cluster is refused, not taken over.

# install heartbeat-2
give both sh -c "$(program packages)" sh '' 'corosync pacemaker heartbeat' heartbeat-2 <"$work/program-packages-input"
# wait: the packages to be installed
wait_for both 7200 'rc=; [ ! -r /run/hapair/packages.rc ] || read -r rc _ </run/hapair/packages.rc
[ "${rc:-0}" = 0 ] || { tail -n 9 /run/hapair/packages.err; exit 100; }
[ -n "$rc" ]'

# check that this node is in no other Heartbeat cluster
unless 1 'sh -c '\''[ -r "$1" ] || exit 0
while read -r word names; do
    [ "$word" = node ] || continue
    for name in $names; do
        [ "$name" = "$2" ] || [ "$name" = "$3" ] || exit 1
    done
done <"$1"
'\'' sh /etc/ha.d/ha.cf node1 node2' sh -c 'echo "$1 names other nodes: $(grep "^node" "$1"); this node is in a cluster already" >&2; exit 1' sh /etc/ha.d/ha.cf
unless 2 'sh -c '\''[ -r "$1" ] || exit 0
while read -r word names; do
    [ "$word" = node ] || continue
    for name in $names; do
        [ "$name" = "$2" ] || [ "$name" = "$3" ] || exit 1
    done
done <"$1"
'\'' sh /etc/ha.d/ha.cf node2 node1' sh -c 'echo "$1 names other nodes: $(grep "^node" "$1"); this node is in a cluster already" >&2; exit 1' sh /etc/ha.d/ha.cf

# write /etc/ha.d/ha.cf
write both /etc/ha.d/ha.cf 0644 root:root %2Fetc%2Fha.d%2Fha.cf '' <<'END'
# Made by hapair 0.4.0. The same on both nodes.
logfacility daemon
keepalive 2
warntime 10
# Below the 150 s after which O2CB resets a node by itself.
deadtime 30
initdead 120
# Before the links, or it has no effect on them.
udpport 694
# A node ignores the line with its own address.
ucast eth0 192.0.2.1
ucast eth0 192.0.2.2
autojoin none
node node1
node node2
crm on
END

# write /etc/ha.d/authkeys
filled >"$work/text" <<'END'
auth 1
1 sha1 hapair_secret_heartbeat
END
write both /etc/ha.d/authkeys 0600 root:root %2Fetc%2Fha.d%2Fauthkeys '' <"$work/text"

# write /root/cluster/ready.sh
write both /root/cluster/ready.sh 0755 root:root %2Froot%2Fcluster%2Fready.sh '' <<'END'
#!/bin/sh
# Made by hapair 0.4.0. Usage: ready.sh members|fencing|vm NAME|all
# Whether the cluster of Heartbeat 2 stands, as this node sees it (exit code 0); otherwise it says what is missing.

mount='/drbd0'
missing() { echo "$*" >&2; exit 1; }

text=$(crm_mon -1 2>/dev/null) || missing "crm_mon does not answer: the cluster manager is not up yet"
# A tab stands between the words of a resource's line.
text=$(printf '%s\n' "$text" | tr '\t' ' ')

members() {
    for node in node1 node2; do
        [ "$(cl_status nodestatus "$node" 2>/dev/null)" = active ] || missing "Heartbeat does not hear $node"
        printf '%s\n' "$text" | grep -q "^Node: $node (.*): online" || missing "$node is not online yet"
    done
    # Without a controller (DC) the CIB takes no changes, and nobody decides anything.
    case $text in
    *'Current DC: NONE'*) missing "no controller (DC) is elected yet" ;;
    *'Current DC: '*) ;;
    *) missing "crm_mon names no controller (DC)" ;;
    esac
}

fencing() {
    printf '%s\n' "$text" | grep -q '(stonith:[^)]*): *Started' || missing "no fencing device runs"
}

# Started on one node, and there alone by the hypervisor's own word.
vm() {
    on=$(printf '%s\n' "$text" | sed -n "s/^ *$1 .*(heartbeat::ocf:Xen): *Started \([^ ]*\).*/\1/p")
    [ -n "$on" ] || missing "the cluster has not started $1"
    if xm list "$1" >/dev/null 2>&1; then
        [ "$on" = "$(uname -n)" ] || missing "$1 runs here as well, and the cluster has it on $on"
    else
        [ "$on" != "$(uname -n)" ] || missing "the cluster has $1 here, and xm does not show it"
    fi
}

case $1 in
    members) members ;;
    fencing) members; fencing ;;
    vm) members; vm "$2" ;;
    all)
        members
        fencing
        grep -Eq ' (st|ro):Primary/Primary ds:UpToDate/UpToDate ' /proc/drbd || missing "DRBD is not Primary and UpToDate on both nodes"
        grep -qF " $mount ocfs2 " /proc/mounts || missing "$mount is not mounted"
        vm 'vm01'
        ;;
    *) echo "usage: $0 members|fencing|vm NAME|all" >&2; exit 2 ;;
esac
END

# service heartbeat: started at boot, running
on both sh -c 'service=$1
shift
update-rc.d -f "$service" remove >/dev/null && update-rc.d "$service" "$@"' sh heartbeat start 75 2 3 4 5 . stop 05 0 1 6 .
on both invoke-rc.d heartbeat start

# wait until both nodes are online and a controller (DC) is elected
unless both 'sh /root/cluster/ready.sh members' cl_status hbstatus
# wait: "wait until both nodes are online and a controller (DC) is elected" to take effect
wait_for both 300 'sh /root/cluster/ready.sh members'

# To check that it worked: `crm_mon -1` on both nodes says `Online: [ node1 node2 ]` and names a current DC, `partition with quorum` (Ubuntu 7.10: `Node: node1 (...): online` for both, and a current DC; `cl_status nodestatus node2` says active)


# === cib-bootstrap: Load the cluster's properties
#
# The cluster properties say what the cluster does when something goes wrong: fence a node that it has lost, stop
# everything without quorum, leave a VM where it is when its old node comes back. hapair loads the properties with the
# cluster's own tool and reads them back; the CIB file on disk must never be edited while the cluster runs.

# write /root/cluster/load.sh
write both /root/cluster/load.sh 0755 root:root %2Froot%2Fcluster%2Fload.sh '' <<'END'
#!/bin/sh
# Made by hapair 0.4.0. Usage: load.sh check|load SECTION FILE
# Loads an object into the CIB of Heartbeat 2, or tells whether it is there as the file has it (exit code 0).
# `cibadmin -C` refuses what exists (21), `-M` what does not (22): so the one, then the other. Both need `-o`.

section=$2 file=$3
# A file may be empty: a VM that prefers no node has no location.
grep -q '<' "$file" || exit 0

# Each tag of the file with an id must be in the live section, with the same attributes.
check() {
    live=$(cibadmin -Q -o "$section" 2>/dev/null) || return 1
    printf '%s\n' "$live" | awk '
        function attributes(text,    n) {
            n = 0
            while (match(text, /[A-Za-z_][A-Za-z_-]*="[^"]*"/)) {
                list[++n] = substr(text, RSTART, RLENGTH)
                text = substr(text, RSTART + RLENGTH)
            }
            return n
        }
        BEGIN { RS = ">" }
        {
            start = index($0, "<")
            text = substr($0, start + 1)
            gsub(/[ \t\r\n]+/, " ", text)
            key = ""
            n = attributes(text)
            for (i = 1; i <= n; i++) if (list[i] ~ /^id="/) key = list[i]
            if (key == "") next
            if (NR == FNR) wanted[key] = text
            else live[key] = text
        }
        END {
            for (key in wanted) {
                if (!(key in live)) exit 1
                n = attributes(wanted[key])
                for (i = 1; i <= n; i++) if (index(live[key], " " list[i]) == 0) exit 1
            }
        }
    ' "$file" -
}

case $1 in
    check) check ;;
    load)
        if check; then exit 0; fi
        cibadmin -C -o "$section" -x "$file"
        code=$?
        # 21: the object already exists.
        [ "$code" -eq 21 ] || exit "$code"
        cibadmin -M -o "$section" -x "$file"
        ;;
    *) echo "usage: $0 check|load SECTION FILE" >&2; exit 2 ;;
esac
END

# write /root/cluster/bootstrap.xml
write both /root/cluster/bootstrap.xml 0644 root:root %2Froot%2Fcluster%2Fbootstrap.xml '' <<'END'
<cluster_property_set id="bootstrap">
  <attributes>
    <nvpair id="bootstrap01" name="cluster-delay" value="60s"/>
    <nvpair id="bootstrap02" name="default-resource-stickiness" value="INFINITY"/>
    <nvpair id="bootstrap03" name="default-resource-failure-stickiness" value="-500"/>
    <nvpair id="bootstrap04" name="stonith-enabled" value="true"/>
    <nvpair id="bootstrap05" name="stonith-action" value="reboot"/>
    <nvpair id="bootstrap06" name="symmetric-cluster" value="true"/>
    <nvpair id="bootstrap07" name="no-quorum-policy" value="stop"/>
    <nvpair id="bootstrap08" name="stop-orphan-resources" value="true"/>
    <nvpair id="bootstrap09" name="stop-orphan-actions" value="true"/>
    <nvpair id="bootstrap10" name="is-managed-default" value="true"/>
  </attributes>
</cluster_property_set>
END

# load the cluster's properties
unless 1 'sh /root/cluster/load.sh check crm_config /root/cluster/bootstrap.xml' sh /root/cluster/load.sh load crm_config /root/cluster/bootstrap.xml
# wait: "load the cluster's properties" to take effect
wait_for 1 120 'sh /root/cluster/load.sh check crm_config /root/cluster/bootstrap.xml'

# To check that it worked: `cibadmin -Q -o crm_config` shows the properties; `crm_attribute -G -n stonith-enabled` says value=true (Ubuntu 7.10: `cibadmin -Q -o crm_config`)


# === stonith: Let each node switch the other off
#
# When a node stops responding, its peer can't know whether the node is dead or only disconnected. Before a failover,
# the peer must be sure, so it fences the silent node by switching it off (STONITH, "shoot the other node in the head").
# Without fencing, both nodes might run the same VM and write to the same disk. A fencing delay protects the node that
# runs more VMs, so that the nodes don't fence each other at the same time.
#
# Warning: From here on a node that is silent for about 20 seconds may be switched off by its peer.

# install stonith and one more package
give both sh -c "$(program packages)" sh '' 'corosync pacemaker heartbeat' stonith at <"$work/program-packages-input"
# wait: the packages to be installed
wait_for both 7200 'rc=; [ ! -r /run/hapair/packages.rc ] || read -r rc _ </run/hapair/packages.rc
[ "${rc:-0}" = 0 ] || { tail -n 9 /run/hapair/packages.err; exit 100; }
[ -n "$rc" ]'

# service atd: started at boot, running
on both sh -c 'service=$1
shift
update-rc.d -f "$service" remove >/dev/null && update-rc.d "$service" "$@"' sh atd defaults
on both invoke-rc.d atd start

# write /root/cluster/stonith.xml
write both /root/cluster/stonith.xml 0644 root:root %2Froot%2Fcluster%2Fstonith.xml '' <<'END'
<clone id="stonithclone" globally_unique="false">
  <instance_attributes id="stonithclone-ia">
    <attributes>
      <nvpair id="stonithclone-node_max" name="clone_node_max" value="1"/>
    </attributes>
  </instance_attributes>
  <primitive id="stonith-ssh" class="stonith" type="external/ssh" provider="heartbeat">
    <operations>
      <op id="stonith-ssh-op01" name="monitor" interval="60s" timeout="20s" prereq="nothing"/>
      <op id="stonith-ssh-op02" name="start" timeout="20s" prereq="nothing"/>
    </operations>
    <instance_attributes id="stonith-ssh-ia">
      <attributes>
        <nvpair id="stonith-ssh-hostlist" name="hostlist" value="node1,node2"/>
      </attributes>
    </instance_attributes>
  </primitive>
</clone>
END

# load the fencing device
unless 1 'sh /root/cluster/load.sh check resources /root/cluster/stonith.xml' sh /root/cluster/load.sh load resources /root/cluster/stonith.xml

# wait until the fencing device runs
unless both 'sh /root/cluster/ready.sh fencing' cl_status hbstatus
# wait: "wait until the fencing device runs" to take effect
wait_for both 120 'sh /root/cluster/ready.sh fencing'

# To check that it worked: `stonith_admin --list node2` on node1 names a device; `crm_mon -1` shows it as Started (Ubuntu 7.10: `stonith -t external/ssh hostlist='node1 node2' -l`; crm_mon)


# === boot: Bring up the storage at each boot, and prove fencing
#
# With one mirror per VM, a systemd unit brings up all mirrors at boot, and each VM's resource agent promotes that VM's
# mirror. With `layout: ocfs2`, after a reboot the DRBD resource has to become Primary and be mounted before the cluster
# starts a VM on it. At `halt` the order is reversed: the VMs leave, then the file system is unmounted, then DRBD is
# demoted, and only then may O2CB and the network stop. With `start: cluster` the cluster itself does this, with clones
# on both nodes and order and colocation constraints. With `start: script` a boot script does it, as in the tutorial. At
# the end of this step, each node in turn really fences its peer. A fencing device that responds may still belong to the
# wrong machine; the only proof is a machine that went down, and came back with everything that it ran.
#
# Warning: Each node is switched off once, without warning, the first by a command, the second by the cluster itself, after the cluster link was cut on purpose (also by a command if fencing uses SSH, which needs that link, if the link can't be cut, or while VMs run). No VM is defined yet. If the pair has VMs and its fencing was changed, move them away first.
#
# Warning: After a node was replaced, only the new machine is switched off.

# service xendomains: not started at boot
on both sh -c 'service=$1
shift
update-rc.d -f "$service" remove >/dev/null && update-rc.d "$service" "$@"' sh xendomains stop 20 2 3 4 5 .

# write /etc/init.d/mountdrbd.sh
write both /etc/init.d/mountdrbd.sh 0755 root:root %2Fetc%2Finit.d%2Fmountdrbd.sh '' <<'END'
#!/bin/sh
### BEGIN INIT INFO
# Provides:          mountdrbd
# Required-Start:    $network $remote_fs drbd o2cb
# Required-Stop:     $network $remote_fs drbd o2cb
# X-Start-Before:    heartbeat
# X-Stop-After:      heartbeat xendomains
# Default-Start:     2 3 4 5
# Default-Stop:      0 1 6
# Short-Description: DRBD resource Primary and mounted, before the cluster starts
### END INIT INFO
# Made by hapair 0.4.0.
# Waits for the peer, makes the DRBD resource Primary and mounts it: before the cluster starts any VM.
# `stop` is the way back, and refuses while something still uses the mount.

resource='r0'
device='/dev/drbd0'
mount='/drbd0'

say() { echo "mountdrbd: $*" >&2; }
is_mounted() { grep -qF " $mount ocfs2 " /proc/mounts; }
# Own half of "UpToDate/DUnknown"; DRBD 9 prints a line per peer.
own() { drbdadm "$1" "$resource" 2>/dev/null | head -n 1 | cut -d / -f 1; }
role() { own state; }
cstate() { drbdadm cstate "$resource" 2>/dev/null | head -n 1; }
# DRBD refuses a promotion that crosses the peer's, and after a power cut both nodes ask at once.
promote_again() {
    for _ in 1 2 3 4; do
        sleep 1
        drbdadm primary "$resource" && return
    done
}

start() {
    if is_mounted; then
        say "$mount is mounted already"
        return 0
    fi
    [ -d /proc/sys/fs/ocfs2 ] || [ -d /sys/fs/o2cb ] || modprobe ocfs2 2>/dev/null
    if [ "$(role)" = '' ] || [ "$(cstate)" = Unconfigured ] || [ "$(role)" = Unconfigured ]; then
        modprobe drbd && drbdadm up "$resource" || { say "drbdadm up $resource failed"; return 1; }
    fi
    waited=0
    while :; do
        state=$(cstate)
        case $state in
            Connected | Established | SyncSource) break ;;
            StandAlone)
                say "$resource is StandAlone: DRBD gave the connection up (split brain?); resolve that first"
                return 1
                ;;
            *Sync* | *Bit[Mm]ap* | Verify*)
                # What changed while this node was away is on its way: a Primary must not stand on half of it.
                may_wait || { say "$resource is still $state after $waited s"; return 1; }
                ;;
            *)
                if may_go_alone; then
                    say "the peer is not there after $waited s"
                    break
                fi
                ;;
        esac
        sleep 1
        waited=$((waited + 1))
    done
    disk=$(own dstate)
    case $disk in
        # Consistent: it was UpToDate, and with fencing DRBD can't know without the peer whether it still is.
        UpToDate | Consistent) ;;
        *)
            # Inconsistent or outdated data, and a peer that may have better: never promoted, not even when alone.
            say "the disk of $resource is ${disk:-not attached}, not UpToDate: it was not promoted"
            return 1
            ;;
    esac
    [ "$(role)" = Primary ] || promote || { say "drbdadm primary $resource failed"; return 1; }
    [ -d "$mount" ] || mkdir -p "$mount"
    speak
    mount -t ocfs2 -o noatime,_netdev "$device" "$mount" || { say "$device could not be mounted on $mount"; return 1; }
    say "$resource is Primary and mounted on $mount"
    return 0
}

stop() {
    if is_mounted; then
        # A guest's disk that goes away under it is a guest's crash: the cluster has to move or stop it first.
        for tool in xl xm; do
            command -v "$tool" >/dev/null 2>&1 || continue
            "$tool" list -l 2>/dev/null | grep -qF "$mount/" || continue
            say "a guest still has its disk under $mount: stop the cluster on this node first"
            return 1
        done
        umount "$mount" || { say "$mount could not be unmounted; in use by: $(fuser -m "$mount" 2>/dev/null)"; return 1; }
    fi
    [ "$(role)" != Primary ] || drbdadm secondary "$resource" || { say "drbdadm secondary $resource failed"; return 1; }
    case $(role) in
        Secondary) drbdadm down "$resource" || { say "drbdadm down $resource failed"; return 1; } ;;
    esac
    return 0
}

# 0 mounted, 3 not: as init scripts say it (LSB).
status() { is_mounted || return 3; }

# Seconds to wait for the peer, and for data that is on its way. Without an end a node whose peer is broken would never come up.
patience=${MOUNTDRBD_PATIENCE:-120}
sync_patience=${MOUNTDRBD_SYNC_PATIENCE:-3600}
may_go_alone() { [ "$waited" -ge "$patience" ]; }
may_wait() { [ "$waited" -lt "$sync_patience" ]; }
promote() { drbdadm primary "$resource" || promote_again; }
speak() { :; }

case $1 in
    start) start ;;
    stop) stop ;;
    restart | force-reload) stop && start ;;
    status) status ;;
    *) echo "usage: $0 start|stop|status" >&2; exit 2 ;;
esac
END

# service mountdrbd.sh: started at boot
on both sh -c 'service=$1
shift
update-rc.d -f "$service" remove >/dev/null && update-rc.d "$service" "$@"' sh mountdrbd.sh start 72 2 3 4 5 . stop 06 0 1 6 .

# service o2cb: started at boot
on both sh -c 'service=$1
shift
update-rc.d -f "$service" remove >/dev/null && update-rc.d "$service" "$@"' sh o2cb start 60 2 3 4 5 . stop 10 0 1 6 .

# service drbd: started at boot
on both sh -c 'service=$1
shift
update-rc.d -f "$service" remove >/dev/null && update-rc.d "$service" "$@"' sh drbd start 70 2 3 4 5 . stop 08 0 1 6 .

# To check that it worked: One mirror per VM: `systemctl is-active hapair-drbd`. OCFS2: `crm_mon -1` shows the DRBD clone Promoted and the file system's clone Started on both nodes; after a reboot too (Ubuntu 7.10: `ls /etc/rc2.d` has S60o2cb, S70drbd, S72mountdrbd.sh, S75heartbeat)


# === shutdown-limits: Give the VMs time to leave a node
# skipped: only with messaging: corosync


# === vms: Define the virtual machines as cluster resources
#
# Both nodes have each VM's disk and configuration; the disk is on the VM's own mirror, or in a folder on the shared
# mount. The cluster starts the VM on one node and monitors it. When the VM has to leave that node, the cluster
# live-migrates it. When that node fails, the cluster starts the VM on the other node.
#
# Warning: An image that is copied to the shared mount is copied through DRBD, at the speed of the link.

# copy /srv/vm01.cfg to /drbd0/xen/vm01/vm01.cfg
look 1 cat -- /srv/vm01.cfg >"$work/text"
write 1 /drbd0/xen/vm01/vm01.cfg 0600 root:root %2Fdrbd0%2Fxen%2Fvm01%2Fvm01.cfg /drbd0 <"$work/text"

# write /root/cluster/vm01.xml
write both /root/cluster/vm01.xml 0644 root:root %2Froot%2Fcluster%2Fvm01.xml '' <<'END'
<primitive id="vm01" class="ocf" type="Xen" provider="heartbeat">
  <operations>
    <op id="vm01-op01" name="monitor" interval="120s" timeout="360s" prereq="nothing"/>
    <op id="vm01-op02" name="start" timeout="300s" start_delay="0"/>
    <op id="vm01-op03" name="stop" timeout="300s"/>
    <op id="vm01-op04" name="migrate_to" timeout="300s"/>
    <op id="vm01-op05" name="migrate_from" timeout="120s"/>
  </operations>
  <instance_attributes id="vm01-ia">
    <attributes>
      <nvpair id="vm01-attr01" name="xmfile" value="/drbd0/xen/vm01/vm01.cfg"/>
      <nvpair id="vm01-attr02" name="target_role" value="started"/>
    </attributes>
  </instance_attributes>
  <meta_attributes id="vm01-meta01">
    <attributes>
      <nvpair id="vm01-meta-attr01" name="allow_migrate" value="true"/>
    </attributes>
  </meta_attributes>
</primitive>
END

# write /root/cluster/vm01-location.xml
write both /root/cluster/vm01-location.xml 0644 root:root %2Froot%2Fcluster%2Fvm01-location.xml '' <<'END'

END

# load the VM vm01
unless 1 'sh /root/cluster/load.sh check resources /root/cluster/vm01.xml' sh /root/cluster/load.sh load resources /root/cluster/vm01.xml

# load the preferred node of vm01
unless 1 'sh /root/cluster/load.sh check constraints /root/cluster/vm01-location.xml' sh /root/cluster/load.sh load constraints /root/cluster/vm01-location.xml

# wait until vm01 runs
unless both 'sh /root/cluster/ready.sh vm vm01' cl_status hbstatus
# wait: "wait until vm01 runs" to take effect
wait_for both 600 'sh /root/cluster/ready.sh vm vm01'

# To check that it worked: `crm_mon -1` shows each VM Started on one node; `crm_resource --move --resource vm01` moves it, `crm_resource --clear` removes the constraint that the move leaves behind (Ubuntu 7.10: `crm_resource -M -r vm01`, and `-U` removes it)


# === alerts: Let the nodes report when the pair is not healthy
# skipped: only with `alerts` in the answers


# === backups: Set up the backups of the VMs
# skipped: only with `backup` in the answers


# === order: Give the VMs their order
# skipped: only with messaging: corosync


# === health: Let the nodes watch their disks and guests
# skipped: only with hypervisor: xen or kvm, init: systemd


# === firewall: Admit the cluster's ports only from the peer
# skipped: only with init: systemd, nftables: true


# === copies: Let the nodes compare the copies of the mirrors
# skipped: only with init: systemd


# === move-proof: Prove that a guest moves live
# skipped: only with hypervisor: kvm, init: systemd


# === ups: Let the nodes watch their UPS
# skipped: only with `ups` in the answers


# === web: Serve the web page on both nodes
# skipped: only with `web` in the answers


# === system-unlock: Let the recovery key unlock the system disk over SSH
# skipped: only with `encryption` and `system_disks` in the answers


# === verify: Check the whole stack
#
# Each step has checked its own part. This step checks the current state of the whole pair, from both nodes: DRBD
# Primary and UpToDate on both, the file system mounted for writing, both nodes online with quorum, fencing enabled and
# its device running, each VM running exactly once, according to the hypervisor and not only to the cluster.

# check the whole stack
unless both 'sh /root/cluster/ready.sh all' crm_mon -1
# wait: "check the whole stack" to take effect
wait_for both 300 'sh /root/cluster/ready.sh all'

# To check that it worked: `crm_mon -1`, `cat /proc/drbd`, `mount | grep ocfs2` and `xl list` on both nodes; or `hapair status`
