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
[ "$(nft list tables | grep -c hapair)" = 1 ]
for it; do
    case $it in
    peer:*) from=$peer to=$own ;;
    lan:*) from=198.18.9.2 to=198.18.9.1 ;;
    ipv6:*) from=fd00::2 to=fd00::1 ;;
    *) from=$stranger to=$own ;;
    esac
    ip netns exec far perl -MIO::Socket::IP -e 'my (undef, $protocol, $port) = split /:/, $ARGV[0];
        $SIG{ALRM} = sub { exit }; alarm 3;
        my $socket = IO::Socket::IP->new(Proto => $protocol, LocalAddr => $ARGV[1], PeerAddr => $ARGV[2], PeerPort => $port, GetAddrInfoFlags => 0);
        if ($socket) { send $socket, "x", 0; recv $socket, my $reply, 1, 0 }
        print "$ARGV[0]\n" if $!{ECONNREFUSED}' "$it" $from $to &
done
wait"#;

/// The attempts that reach the first node of the pair in the answers file `name`.
fn reaching(name: &str, attempts: &[&str]) -> Vec<String> {
    let state = tempfile::tempdir().unwrap();
    let global_options = GlobalOptions { state_dir: Some(state.path().to_owned()), ..GlobalOptions::default() };
    let setup = Setup::load(&Path::new("tests/answers/good").join(name), global_options, Secrets::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    let files = setup.plan(&platform, &found, &Keys::placeholders()).unwrap().files(At::First);
    let table =
        str::from_utf8(&files.iter().find(|file| file.path == "/etc/hapair/firewall.nft").unwrap().content).unwrap();
    let [own, peer] = setup.answers.nodes.each_ref().map(|node| node.address.to_string());
    let words = ["-r", "-m", "-n", "sh", "-c", TRY, "sh", table, &own, &peer];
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
    assert_eq!(reaching("installed.yaml", &[open, closed].concat()), open);
    let open = ["peer:tcp:7777", "peer:tcp:7788", "stranger:tcp:49152"];
    assert_eq!(reaching("tutorial.yaml", &[&open[..], &["stranger:tcp:7777", "stranger:tcp:7788"]].concat()), open);
}

#[test]
fn a_migration_is_closed_at_every_address() {
    let open = ["ipv6:tcp:22", "lan:tcp:22"];
    assert_eq!(reaching("installed.yaml", &[open, ["ipv6:tcp:49215", "lan:tcp:49152"]].concat()), open);
}
