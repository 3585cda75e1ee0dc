# link.sh SECONDS PEER WHAT [PEER WHAT]... : drops all traffic to and from PEER that matches WHAT: udp, esp, udp:PORT, tcp:PORT
# or all. PEER is an IPv4 address or, with `all`, a name, which stands for every address that this node knows for it. A timer ends
# the cut after SECONDS, even if everything else is dead by then; unlink.sh ends it earlier.
mark=/run/hapair/drill-link
seconds=$1
shift
mkdir -p /run/hapair
: >>"$mark" || exit 1
take_back() {
    while read -r dev; do tc qdisc del dev "$dev" clsact; done <"$mark"
    rm -f "$mark"
}
# Set the dead man's switch first.
systemctl stop hapair-drill-link.timer 2>/dev/null
systemd-run --quiet --collect --unit=hapair-drill-link --on-active="$seconds" \
    /bin/sh -c 'while read -r dev; do tc qdisc del dev "$dev" clsact; done <"$1"; rm -f "$1"' sh "$mark" || exit 1
# Outgoing packets must be lost, not refused: after `drop` the sender gets ENOBUFS, and Corosync's knet then retries that one packet
# for ever and sends nothing over its other link either. `trap` discards a packet silently.
drop() {
    direction=$1 verdict=drop
    [ "$direction" = ingress ] || verdict=trap
    shift
    # Filters for different protocols can't have the same preference.
    case $ip in ip) pref=77 protocol=ip ;; *) pref=78 protocol=ipv6 ;; esac
    tc filter add dev "$dev" "$direction" protocol "$protocol" pref "$pref" u32 "$@" action "$verdict" && return
    take_back
    exit 1
}
# Cuts $what to and from the address $peer, which is reached through $dev.
cut() {
    if ! grep -qxF "$dev" "$mark"; then
        if tc qdisc show dev "$dev" | grep -Eq ' (clsact|ingress) '; then
            echo "$dev already has tc filters, and a drill does not touch them" >&2
            take_back
            exit 9
        fi
        echo "$dev" >>"$mark"
        tc qdisc add dev "$dev" clsact || { take_back; exit 1; }
    fi
    case $peer in *:*) ip=ip6 bits=128 ;; *) ip=ip bits=32 ;; esac
    case $what in tcp*) number=6 ;; udp*) number=17 ;; esp) number=50 ;; esac
    case $what in
        all)
            drop ingress match "$ip" src "$peer/$bits"
            drop egress match "$ip" dst "$peer/$bits"
            ;;
        udp | esp)
            drop ingress match ip src "$peer/32" match ip protocol "$number" 0xff
            drop egress match ip dst "$peer/32" match ip protocol "$number" 0xff
            ;;
        udp:* | tcp:*)
            for end in dport sport; do
                drop ingress match ip src "$peer/32" match ip protocol "$number" 0xff match ip "$end" "${what#*:}" 0xffff
                drop egress match ip dst "$peer/32" match ip protocol "$number" 0xff match ip "$end" "${what#*:}" 0xffff
            done
            ;;
    esac
}
while [ $# -gt 1 ]; do
    name=$1 what=$2 ways=
    shift 2
    case $name in
        *[!0-9.]*) peers=$(getent ahosts "$name" | sed 's/ .*//' | sort -u) ;;
        *) peers=$name ;;
    esac
    [ -n "$peers" ] || { echo "this node knows no address of $name" >&2; take_back; exit 1; }
    for peer in $peers; do
        # An address without a route needs no cut.
        dev=$(ip -o route get "$peer" 2>/dev/null | sed -n 's/.* dev \([^ ]*\).*/\1/p')
        [ -n "$dev" ] || continue
        ways=$dev
        cut
    done
    [ -n "$ways" ] || { echo "there is no route to $name" >&2; take_back; exit 1; }
done
exit 0
