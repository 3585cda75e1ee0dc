//! Tests the nodes' nftables table in a network namespace, because the User-Mode Linux kernel can't load the table.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::path::Path;

use hapair::answers::load::Secrets;
use hapair::node::At;
use hapair::plan::secrets::Secrets as Keys;
use hapair::run::setup::{GlobalOptions, Setup};

/// `$1` is the table, `$2` the node's address and `$3` the peer's. The remaining arguments are connection attempts, as
/// FROM:PROTOCOL:PORT. A refused connection counts as having reached the node.
const TRY: &str = r#"set -e
PATH=$PATH:/usr/sbin:/sbin table=$1 own=$2 peer=$3
shift 3
mount -t tmpfs tmpfs /run
ip netns add far
ip link add near type veth peer name far netns far
ip address add $own/24 dev near && ip link set near up && ip link set lo up
stranger=${own%.*}.99
for address in $peer $stranger; do ip -n far address add $address/24 dev far; done
ip -n far link set far up
ip address add 198.18.9.1/24 dev near && ip -n far address add 198.18.9.2/24 dev far
ip address add fd00::1/64 dev near nodad && ip -n far address add fd00::2/64 dev far nodad
nft add table ip yours
nft add table ip hapair
for _ in 1 2; do printf %s "$table" | nft -f -; done
nft list table ip yours >/dev/null
[ "$(nft list tables | grep -c hapair)" = 2 ]
for it; do
    case $it in
    peer:* | from-ssh:*) from=$peer to=$own ;;
    lan:*) from=198.18.9.2 to=198.18.9.1 ;;
    ipv6:*) from=fd00::2 to=fd00::1 ;;
    *) from=$stranger to=$own ;;
    esac
    ip netns exec far perl -MIO::Socket::IP -e 'my (undef, $protocol, $port) = split /:/, $ARGV[0];
        $SIG{ALRM} = sub { exit }; alarm 3;
        my $socket = IO::Socket::IP->new(Proto => $protocol, LocalAddr => $ARGV[1], LocalPort => $ARGV[0] =~ /^from-ssh/ ? 22 : 0, PeerAddr => $ARGV[2], PeerPort => $port, GetAddrInfoFlags => 0);
        if ($socket) { send $socket, "x", 0; recv $socket, my $reply, 1, 0 }
        print "$ARGV[0]\n" if $!{ECONNREFUSED}' "$it" $from $to &
done
wait"#;

/// `$1` is the table and `$2` the node's address. A guest on the node's bridge sends the frames that the remaining arguments
/// describe, as KIND:SENDER:RECEIVER. Prints those that leave the bridge's other port.
const POSE: &str = r#"set -e
PATH=$PATH:/usr/sbin:/sbin
printf %s "$1" | nft -f -
shift 3
ip link add br0 type bridge && ip link set br0 up
for port in vnet0 uplink; do
    ip link add $port type veth peer name far-$port
    ip link set $port master br0 up && ip link set far-$port up
done
index() { ip -o link show "$1" | cut -d : -f 1; }
perl -MSocket -e 'my ($guest, $switch) = map { socket my $s, 17, SOCK_RAW, 0x300 or die $!; bind $s, pack "SnlSCCa8", 17, 3, $_, 0, 0, 0, ""; $s } splice @ARGV, 0, 2;
    for my $it (@ARGV, "ip:198.18.9.2:198.18.9.1:end") {
        my ($kind, $from, $to) = split /:/, $it;
        my $header = pack "nnnnCCna4a4", 0x4500, 20 + 64, 0, 0, 64, 17, 0, inet_aton($from), inet_aton($to);
        my $sum = unpack "%32n*", $header;
        substr $header, 10, 2, pack "n", ~(($sum & 0xffff) + ($sum >> 16));
        my $packet = $kind =~ /arp/ ? pack("nnnCCna6a4a6a4", 0x806, 1, 0x800, 6, 4, 2, "\2", inet_aton($from), "", inet_aton($to)) : "\x08\0$header";
        my $tags = { tagged => "\x81\0\0\7", nested => "\x81\0\0\0" x 2, outer => "\x88\xa8\0\0" }->{$kind =~ s/-.*//r} // "";
        send $guest, "\xff" x 6 . "\2\0\0\0\0\1$tags$packet" . pack("a64", "<$it>"), 0;
    }
    alarm 20;
    while (recv $switch, my $frame, 2000, 0 or 1) { my ($it) = $frame =~ /<([a-z]+[-:][^>]*)>/ or next; exit if $it =~ /:end$/; print "$it\n" }
' "$(index far-vnet0)" "$(index far-uplink)" "$@""#;

/// The attempts that reach the first node of the pair in the answers file `name`.
fn reaching(name: &str, attempts: &[&str]) -> Vec<String> {
    passing(TRY, name, attempts)
}

fn passing(script: &str, name: &str, attempts: &[&str]) -> Vec<String> {
    let state = tempfile::tempdir().unwrap();
    let global_options = GlobalOptions { state_dir: Some(state.path().to_owned()), ..GlobalOptions::default() };
    let setup = Setup::load(&Path::new("tests/answers/good").join(name), global_options, Secrets::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    let files = setup.plan(&platform, &found, &Keys::placeholders()).unwrap().files(At::First);
    let table =
        str::from_utf8(&files.iter().find(|file| file.path == "/etc/hapair/firewall.nft").unwrap().content).unwrap();
    let [own, peer] = setup.answers.nodes.each_ref().map(|node| node.address.to_string());
    let words = ["-r", "-m", "-n", "sh", "-c", script, "sh", table, &own, &peer];
    let mut lines: Vec<String> =
        duct::cmd("unshare", words.iter().chain(attempts)).read().unwrap().lines().map(str::to_owned).collect();
    lines.sort();
    lines
}

#[test]
fn only_the_peer_reaches_the_ports_of_the_cluster_and_others_stay_open() {
    let open = ["peer:tcp:49215", "peer:tcp:7789", "peer:udp:5405", "stranger:tcp:22", "stranger:tcp:8080"];
    let closed =
        ["stranger:tcp:7789", "stranger:tcp:7838", "stranger:tcp:49152", "stranger:udp:5405", "stranger:udp:5406"];
    assert_eq!(reaching("installed.yaml", &[&open[..], &closed, &["from-ssh:tcp:7789"]].concat()), open);
    let open = ["peer:tcp:7777", "peer:tcp:7788", "stranger:tcp:49152"];
    assert_eq!(reaching("tutorial.yaml", &[&open[..], &["stranger:tcp:7777", "stranger:tcp:7788"]].concat()), open);
}

#[test]
fn a_migration_is_closed_at_every_address() {
    let open = ["ipv6:tcp:22", "lan:tcp:22"];
    assert_eq!(reaching("installed.yaml", &[open, ["ipv6:tcp:49215", "lan:tcp:49152"]].concat()), open);
}

#[test]
fn a_guest_cannot_pose_as_the_peer_or_a_bmc_but_may_route_for_them() {
    let passed = [
        "arp:192.0.2.50:192.0.2.11",
        "ip:192.0.2.12:203.0.113.1",
        "ip:192.0.2.50:192.0.2.11",
        "tagged-arp:192.0.2.50:192.0.2.11",
    ];
    let dropped = [
        "arp:192.0.2.12:192.0.2.11",
        "arp:10.9.0.2:192.0.2.11",
        "ip:10.77.0.2:10.77.0.1",
        "ip:10.9.0.2:192.0.2.11",
        "tagged-arp:192.0.2.12:192.0.2.11",
        "tagged-ip:10.77.0.2:10.77.0.1",
        "nested-arp:192.0.2.12:192.0.2.11",
        "outer-ip:10.77.0.2:10.77.0.1",
    ];
    assert_eq!(passing(POSE, "installed.yaml", &[&passed[..], &dropped].concat()), passed);
}
