# shellcheck shell=sh
# What the proofs on bare servers share. The servers are 1 and 2.
LAN=198.18.80
export XDG_STATE_HOME="$WORK/state" BMC_PASSWORD=bare-servers
started='' guest_boot=''

say() { echo "$(date +%T) $*" >&2; }
fail() { say "FAILED: $*" && exit 1; }
server() { tests/bare/server "$@"; }
hapair() { "$PROGRAM" "$@" --answers "$WORK/hapair.yaml" --identity "$WORK/key" --ssh-config /dev/null; }

# on NUMBER COMMAND: runs a command as root. The host key is hapair's concern, and not that of the proof.
on() {
    host=$LAN.10$1 && shift
    ssh -F /dev/null -i "$WORK/key" -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR \
        -o ConnectTimeout=30 -o ServerAliveInterval=20 "root@$host" "$@"
}

# within SECONDS COMMAND: repeats a command until it succeeds.
within() {
    deadline=$(($(date +%s) + $1)) && shift
    until "$@" >/dev/null 2>&1; do
        [ "$(date +%s)" -lt "$deadline" ] || fail "waited in vain for: $*"
        sleep "${PAUSE:-3}"
    done
}

# refused CODE TEXT COMMAND: the command must end with this exit code, and print this text.
refused() {
    wanted=$1 text=$2 code=0 && shift 2
    "$@" >"$WORK/refused.log" 2>&1 </dev/null || code=$?
    cat "$WORK/refused.log" >&2
    [ $code = "$wanted" ] || fail "exit code $code instead of $wanted: $*"
    grep -qF -e "$text" "$WORK/refused.log" || fail "no \"$text\" from: $*"
}

# The bridge `lan` is the office's network, with the BMCs and the guests. The bridge `cable` connects only the servers.
make_network() {
    ip link set lo up
    for link in lan cable; do
        ip link add $link type bridge
        echo 1 >/proc/sys/net/ipv6/conf/$link/disable_ipv6
        ip link set $link up
        for number in 1 2; do
            ip tuntap add $link$number mode tap
            echo 1 >/proc/sys/net/ipv6/conf/$link$number/disable_ipv6
            ip link set $link$number master $link up
        done
    done
    echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore
    for host in 254 251 252; do ip address add $LAN.$host/24 dev lan; done
}

# make_server NUMBER FIRMWARE SERIAL...: a server with blank disks.
make_server() {
    folder=$WORK/$1
    rm -rf "$folder" && mkdir -p "$folder/disks"
    echo "$2" >"$folder/firmware"
    shift 2
    for serial; do truncate -s "${DISK_SIZE:-48G}" "$folder/disks/$serial"; done
}

is_blank() { [ "$(du -sk "$WORK/$1/disks/$2" | cut -f 1)" = 0 ]; }
is_live() { on "$1" test -e /run/hapair-live/label; }
is_installed() { on "$1" 'test ! -e /run/hapair-live/label && ! ip address | grep -q dynamic'; }

start_ipmi() {
    [ -z "${has_ipmi-}" ] || return 0
    for number in 1 2; do
        rm -rf "$WORK/ipmi$number"
        "$BMC" "$WORK/ipmi$number" $number $LAN.25$number "$BMC_PASSWORD" &
        started="$started $!" has_ipmi=yes
    done
}

# Both BMCs have one self-signed certificate, whose fingerprint is then in $fingerprint.
start_redfish() {
    [ -z "${fingerprint-}" ] || return 0
    tools=target/tools/redfish/venv/bin
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=bmc -keyout "$WORK/bmc.key" -out "$WORK/bmc.pem" 2>/dev/null
    fingerprint=$(openssl x509 -in "$WORK/bmc.pem" -outform der | sha256sum | cut -c 1-64)
    $tools/python -I -c 'import bcrypt, sys; print("hapair:" + bcrypt.hashpw(sys.argv[1].encode(), bcrypt.gensalt(4)).decode())' \
        "$BMC_PASSWORD" >"$WORK/bmc.users"
    for number in 1 2; do
        printf "SUSHY_EMULATOR_AUTH_FILE = '%s'\nSUSHY_EMULATOR_STATE_DIR = '%s'\n" "$WORK/bmc.users" "$WORK/redfish$number" >"$WORK/redfish$number.conf"
        TMPDIR=$WORK $tools/python tests/bare/redfish.py $number --fake --config "$WORK/redfish$number.conf" -i $LAN.25$number -p 443 \
            --ssl-certificate "$WORK/bmc.pem" --ssl-key "$WORK/bmc.key" >>"$WORK/redfish$number.log" 2>&1 &
        started="$started $!"
    done
    for number in 1 2; do within 120 curl -sk --noproxy '*' https://$LAN.25$number/redfish/v1/; done
}

clean_up() {
    status=$?
    [ $status = 0 ] || say "ending with exit code $status"
    # shellcheck disable=SC2086 # The words are process ids.
    [ -z "$started" ] || kill $started 2>/dev/null || :
    [ ! -S "$WORK/tmux" ] || tmux -S "$WORK/tmux" kill-server 2>/dev/null || :
    for number in 1 2; do [ ! -d "$WORK/$number" ] || server $number off; done
}

# The serial console of a server, in a terminal of 80 columns that stays connected across power failures.
open_console() {
    tmux -S "$WORK/tmux" -u new-session -d -x 80 -y 24 -s "console$1" -c "$WORK/$1" \
        'while :; do socat -,rawer unix-connect:console 2>/dev/null; sleep 0.3; done'
}
screen() { tmux -S "$WORK/tmux" capture-pane -p -J -t "console$1"; }
shows() { screen "$1" | grep -qE -e "$2"; }
press() { console=$1 && shift && tmux -S "$WORK/tmux" send-keys -t "console$console" "$@"; }
type_line() { press "$1" -l -- "$2" && press "$1" Enter; }
code_of() { screen "$1" | sed -n 's/.*One-time code: *\([0-9-]*\).*/\1/p' | tail -n 1; }

# The demo guest runs src/lab/uml/recorder.sh, if the nodes have it when the VM is added.
install_recorder() {
    for number in 1 2; do
        on $number 'mkdir -p /usr/local/lib/hapair && cd /usr/local/lib/hapair && cat >demo-guest.local && chmod +x demo-guest.local' \
            <src/lab/uml/recorder.sh
    done
}
ask_guest() { echo "$1" | socat -t 30 - "tcp:$LAN.1:7000,connect-timeout=3" >"$WORK/answer" && grep -qx ok "$WORK/answer"; }

# write_records FIRST LAST: the guest syncs these records. Sets $guest_boot.
write_records() {
    for record in $(seq "$1" "$2"); do within 900 ask_guest "write $record"; done
    guest_boot=$(head -n 1 "$WORK/answer")
}

has_records() {
    within 900 ask_guest "read $(($1 + 1))"
    for record in $(seq 0 "$1"); do grep -qx "record $record" "$WORK/answer" || fail "the guest has lost record $record"; done
}

# Cuts the power of the guest's node. The guest must come back on the other node, with every record that it has synced.
failover() {
    start_ipmi
    write_records 0 19
    before=$guest_boot
    if on 1 virsh list --name | grep -qx first; then lost=1 survivor=2; else lost=2 survivor=1; fi
    say "cutting the power of server $lost"
    server $lost off
    has_records 19
    write_records 20 21
    [ "$guest_boot" != "$before" ] || fail "the guest has not restarted"
    on $survivor virsh list --name | grep -qx first || fail "the guest is not on server $survivor"
    say "the guest runs on server $survivor with all 20 records; boot id $before, then $guest_boot"
    PAUSE=30 within 1200 on $survivor hapair status --health
}

# A stage for looking around: keeps the network and the servers until Ctrl-C.
pause() {
    say "to reach the servers: nsenter --net --target $$"
    while sleep 1; do :; done
}
