//! Tests the network between the two nodes: ports, full-size packets, latency and throughput.
//!
//! One node listens for a few seconds while the other (the talker) connects to it, then they swap. Both run the same
//! small perl program (`wire.pl`, which needs only perl-base and exits by itself).

mod migration;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::time::Duration;

use crate::answers::{Answers, Layout};
use crate::node::{At, Cmd, Output, Pair, TransportError};
use crate::pair::facts::Facts;
use crate::pair::facts::presence::DEFAULT_SSH_PORT;

const WIRE: &str = include_str!("wire.pl");

/// Seconds after which a listener exits, whatever happens.
const LISTEN: u64 = 45;
/// Seconds that the talker waits for the listener to start: on an emulated node, a login and perl take that long.
const LISTENER_WAIT_SECONDS: u64 = 15;
/// Duration of the throughput test, in seconds.
const LOAD: &str = "0.5";

/// A port that the pair needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Port {
    /// True for TCP, false for UDP.
    pub tcp: bool,
    pub number: u16,
    /// The service that uses the port.
    pub whose: &'static str,
}

impl Port {
    /// Formats the port as `TCP 7788 (DRBD)`.
    pub fn describe(self) -> String {
        format!("{} {} ({})", self.key().to_uppercase(), self.number, self.whose)
    }

    fn key(self) -> &'static str {
        if self.tcp { "tcp" } else { "udp" }
    }
}

/// The ports that this pair needs, except for SSH.
pub fn ports(answers: &Answers, messaging: &str) -> Vec<Port> {
    let mut ports = vec![Port { tcp: true, number: answers.storage.port, whose: "DRBD" }];
    if answers.storage.layout == Layout::Ocfs2 {
        ports.push(Port { tcp: true, number: OCFS2, whose: "OCFS2" });
    } else {
        // Each VM's DRBD resource has its own port.
        let last = answers.storage.port.saturating_add(u16::try_from(answers.vms.len()).unwrap_or(u16::MAX));
        ports.extend((answers.storage.port + 1..=last).map(|number| Port { tcp: true, number, whose: "DRBD" }));
    }
    let links = if answers.nodes.iter().all(|node| node.second_address.is_some()) { 2 } else { 1 };
    for port in (0..links).map(|link| cluster_port(messaging, link)) {
        if !ports.contains(&port) {
            ports.push(port);
        }
    }
    ports
}

/// The port of the cluster's link with this number, counted from 0. Corosync's knet transport uses a separate port for each
/// link (corosync.conf(5), `mcastport`).
fn cluster_port(messaging: &str, link: u16) -> Port {
    match (messaging, link) {
        ("heartbeat", _) => Port { tcp: false, number: 694, whose: "Heartbeat" },
        (_, 0) => Port { tcp: false, number: 5405, whose: "Corosync" },
        (_, link) => Port { tcp: false, number: 5405 + link, whose: "Corosync, second link" },
    }
}

/// OCFS2's port, which can't be changed.
const OCFS2: u16 = 7777;
/// This file exists while `hapair-o2net` keeps a freshly booted node from answering on OCFS2's port.
const SILENT: &str = "/run/hapair-silent";

/// Ports that have a socket, or that hapair itself blocks (see [`SILENT`]).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UsedPorts {
    tcp: BTreeSet<u16>,
    udp: BTreeSet<u16>,
}

impl UsedPorts {
    /// The command whose output [`UsedPorts::parse`] reads.
    pub fn read() -> Cmd {
        let files = ["/proc/net/tcp", "/proc/net/tcp6", "/proc/net/udp", "/proc/net/udp6", SILENT];
        Cmd::read(["head", "-v", "-n", "2000"].into_iter().chain(files))
    }

    /// Parses lines such as `   0: 0100007F:1E6C 00000000:0000 0A ...`: local address, remote address and state,
    /// proc_net(5). A TCP connection that is being closed does not occupy a port (TIME_WAIT lasts a minute, also after
    /// our own measurement).
    pub fn parse(text: &str) -> Self {
        const ESTABLISHED: &str = "01";
        const LISTEN: &str = "0A";
        let mut used = Self::default();
        let mut tcp = true;
        for line in text.lines() {
            if line.starts_with("==> ") {
                tcp = line.contains("/tcp");
                if line.contains(SILENT) {
                    used.tcp.insert(OCFS2);
                }
            }
            let words: Vec<&str> = line.split_whitespace().collect();
            let [_, local, _, state, ..] = words[..] else { continue };
            let Some((_, port)) = local.rsplit_once(':') else { continue };
            let Ok(number) = u16::from_str_radix(port, 16) else { continue };
            if !tcp {
                used.udp.insert(number);
            } else if state == ESTABLISHED || state == LISTEN {
                used.tcp.insert(number);
            }
        }
        used
    }

    /// Whether a port is in use, in which case it can't be tested.
    pub fn has(&self, port: Port) -> bool {
        if port.tcp { self.tcp.contains(&port.number) } else { self.udp.contains(&port.number) }
    }
}

/// The measurements in one direction, from one node to its peer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LinkTestResult {
    /// Port, address and result: `open`, `refused`, `silent`, `unreachable`, `other`.
    pub ports: Vec<(Port, Ipv4Addr, String)>,
    /// Address, size of a packet that must not be fragmented, and result: `open`, `silent`, `too-long`.
    pub packets: Vec<(Ipv4Addr, u32, String)>,
    /// The shortest round trip, in microseconds.
    pub latency: Option<u64>,
    /// Bytes received per second.
    pub rate: Option<u64>,
    /// Why nothing was measured at all: perl is missing, or the listener could not start.
    pub failed: Option<String>,
}

impl LinkTestResult {
    /// Whether every test passed.
    fn all_passed(&self) -> bool {
        self.failed.is_none()
            && self.ports.iter().all(|(_, _, result)| result == "open")
            && self.packets.iter().all(|(_, _, result)| result == "open")
    }

    /// Whether every address was unreachable: no cable, or no such network. A node that is merely busy does not cause
    /// this.
    fn is_cut_off(&self) -> bool {
        !self.ports.is_empty() && self.ports.iter().all(|(_, _, result)| result == "unreachable")
    }
}

/// The network measurements from each node to its peer; empty if nothing was tested.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LinkMeasurements(pub [LinkTestResult; 2]);

impl LinkMeasurements {
    /// Bytes per second over DRBD's link, in the slower direction.
    pub fn rate(&self) -> Option<u64> {
        self.0.iter().filter_map(|talk| talk.rate).min()
    }
}

/// The value of [`Port::whose`] for the SSH port.
pub(super) const SSH: &str = "SSH, for live migration";

/// The arguments of the listener and the talker for the tests in one direction.
#[derive(Debug, Clone, PartialEq, Eq)]
struct LinkTestPlan {
    listen: Vec<String>,
    talk: Vec<String>,
}

impl LinkTestPlan {
    /// Talker arguments that stop the listener from its own node, in case the peer's stop message did not arrive.
    fn stop_listener_args(&self) -> Vec<String> {
        self.listen
            .iter()
            .filter_map(|place| place.split_once(':'))
            .filter_map(|(kind, place)| {
                let here = place.split(':').next()?;
                Some(format!("{}:{here}:{place}", if kind == "tcp" { "bye" } else { "hush" }))
            })
            .collect()
    }
}

/// Whether a line such as `bye 10.77.0.2 7788 open` confirms that the listener received the stop message. The UDP stop
/// message (`hush`) may have been lost.
fn confirms_stop(line: &str) -> bool {
    line.starts_with("bye ") && line.ends_with(" open")
}

/// Plans the tests in one direction. Only ports that are free on both nodes are tested: a port in use either belongs to
/// this pair and works, or is already reported as a finding.
fn plan_link_test(
    answers: &Answers,
    messaging: &str,
    facts: &[Facts; 2],
    used: &[UsedPorts; 2],
    from: At,
) -> LinkTestPlan {
    let (own, peer) = (&answers.nodes[from], &answers.nodes[from.peer()]);
    // A node with an encrypted link exchanges no TCP with a new peer until the install has set up the tunnel there,
    // and an interrupted install may have written only the tunnel's files. The install tests the tunnel itself.
    let is_tcp_blocked = facts.iter().any(|facts| facts.has_link_encryption);
    let free = |port: &Port| !(port.tcp && is_tcp_blocked || used.iter().any(|used| used.has(*port)));
    let all = ports(answers, messaging);
    let mut trial = LinkTestPlan { listen: Vec::new(), talk: Vec::new() };
    let mut links = vec![(own.address, peer.address)];
    links.extend(own.second_address.zip(peer.second_address));
    let (mut drbd, mut tcp, mut udp) = (None, None, None);
    for (index, (here, there)) in (0_u16..).zip(links) {
        let own = cluster_port(messaging, index);
        let ports = all.iter().copied().filter(|port| free(port) && (*port == own || (port.tcp && index == 0)));
        for port in ports {
            let place = format!("{here}:{there}:{}", port.number);
            trial.listen.push(format!("{}:{there}:{}", port.key(), port.number));
            trial.talk.push(format!("{}:{place}", port.key()));
            if !port.tcp {
                let mtu = full_size(facts, from, here, there);
                let smaller = (mtu > 1500).then_some(1500);
                trial.talk.extend([mtu].into_iter().chain(smaller).map(|size| format!("mtu:{place}:{size}")));
            }
            if port.whose == "DRBD" {
                drbd = Some(place.clone());
            }
            if port.tcp { &mut tcp } else { &mut udp }.get_or_insert(place);
        }
        if index == 0 {
            let port = facts[from.peer()].other_ssh_port(peer.address, &peer.ssh).unwrap_or(DEFAULT_SSH_PORT);
            trial.talk.push(format!("ssh:{here}:{there}:{port}"));
        }
    }
    let moves = migration::free(answers, used);
    if let Some(first) = moves.first().filter(|_| !is_tcp_blocked) {
        let (here, there) = (own.address, peer.address);
        trial.listen.extend(moves.iter().map(|port| format!("tcp:{there}:{port}")));
        let list: Vec<String> = moves.iter().map(u16::to_string).collect();
        trial.talk.push(format!("many:{here}:{there}:{}", list.join(",")));
        tcp.get_or_insert(format!("{here}:{there}:{first}"));
    }
    if let Some(place) = drbd {
        trial.talk.push(format!("echo:{place}"));
        trial.talk.push(format!("load:{place}:{LOAD}"));
    }
    // Both `bye` and `hush` stop the listener; only one of the two has to arrive.
    trial.talk.extend(tcp.map(|place| format!("bye:{place}")));
    trial.talk.extend(udp.map(|place| format!("hush:{place}")));
    trial
}

/// The largest packet that the interfaces on both ends would send.
fn full_size(facts: &[Facts; 2], from: At, here: Ipv4Addr, there: Ipv4Addr) -> u32 {
    let mtu = |at: At, address| facts[at].link(address).map_or(1500, |link| link.mtu);
    mtu(from, here).min(mtu(from.peer(), there)).clamp(576, 65_535)
}

/// Tests the network in both directions, one after the other, provided that the nodes are two machines that have the
/// cluster's addresses. This takes two round trips if every test passes.
pub fn measure(
    pair: &Pair,
    answers: &Answers,
    messaging: &str,
    facts: &[Facts; 2],
    used: &[UsedPorts; 2],
) -> Result<LinkMeasurements, (At, TransportError)> {
    let mut wire = LinkMeasurements::default();
    let there = facts.iter().zip(&answers.nodes).all(|(facts, node)| facts.link(node.address).is_some());
    if !there || facts[0].identity.boot_id == facts[1].identity.boot_id {
        return Ok(wire);
    }
    for from in At::BOTH {
        let trial = plan_link_test(answers, messaging, facts, used, from);
        let to = from.peer();
        let perl = |words: Vec<String>| {
            Cmd::read(["perl", "-e", WIRE].into_iter().map(str::to_owned).chain(words))
                .timeout(Duration::from_secs(150))
        };
        let listen = perl([vec!["listen".to_owned(), LISTEN.to_string()], trial.listen.clone()].concat());
        let talk = perl([vec!["talk".to_owned(), LISTENER_WAIT_SECONDS.to_string()], trial.talk.clone()].concat());
        let dismiss = perl([vec!["talk".to_owned(), "0".to_owned()], trial.stop_listener_args()].concat());
        let ports = ports(answers, messaging);
        // Retry once after a failure, which may come from a busy node rather than a packet filter.
        for _ in 0..2 {
            let (heard, said) = std::thread::scope(|scope| {
                // No listener is needed if only SSH is tried.
                let listener = scope
                    .spawn(|| if trial.listen.is_empty() { Ok(Output::default()) } else { pair.at(to).exec(&listen) });
                let said = pair.at(from).exec(&talk);
                let ended = said.as_ref().is_ok_and(|said| said.text().lines().any(confirms_stop));
                if !ended && !trial.listen.is_empty() {
                    // The listener also ends by itself, only later, so the result of this command does not matter.
                    let _ = pair.at(to).exec(&dismiss);
                }
                (listener.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)), said)
            });
            let (heard, said) = (heard.map_err(|lost| (to, lost))?, said.map_err(|lost| (from, lost))?);
            let talked = parse(&ports, &heard, &said);
            let last = talked.all_passed() || talked.is_cut_off();
            wire.0[from] = talked;
            if last {
                break;
            }
        }
    }
    Ok(wire)
}

/// Parses what the talker printed. The listener reports the ports that it could not bind.
fn parse(ports: &[Port], heard: &Output, said: &Output) -> LinkTestResult {
    let mut talk = LinkTestResult::default();
    for (who, output) in [("listen", heard), ("talk", said)] {
        if output.code == 127 {
            talk.failed = Some("perl is not installed".to_owned());
            return talk;
        }
        if !output.ok() && output.stdout.is_empty() {
            talk.failed = Some(format!("{who}: {}", output.errors().lines().next().unwrap_or("no answer")));
            return talk;
        }
    }
    let heard = heard.text();
    let bound = |kind: &str, address: &str, port: &str| {
        !heard.lines().any(|line| {
            let words: Vec<&str> = line.split_whitespace().collect();
            words.len() == 5 && words[..4] == ["bind", kind, address, port] && words[4] != "ok"
        })
    };
    let mut moves = Vec::new();
    for line in said.text().lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [kind, address, number, ..] = words[..] else { continue };
        let (Ok(to), Some(result)) = (address.parse::<Ipv4Addr>(), words.last().copied()) else { continue };
        match kind {
            "tcp" | "udp" => {
                let port = ports.iter().find(|port| port.key() == kind && port.number.to_string() == number);
                // If the listener could not bind the port, the result says nothing about the network.
                if let Some(port) = port.filter(|_| bound(kind, address, number)) {
                    talk.ports.push((*port, to, result.to_owned()));
                }
            }
            "many" => {
                moves.extend(
                    number.parse().ok().filter(|_| bound("tcp", address, number)).map(|n| (n, to, result.to_owned())),
                );
            }
            "ssh" => {
                let number = number.parse().unwrap_or(DEFAULT_SSH_PORT);
                talk.ports.push((Port { tcp: true, number, whose: SSH }, to, result.to_owned()));
            }
            "mtu" => talk.packets.extend(words[3].parse().ok().map(|size| (to, size, result.to_owned()))),
            "echo" => talk.latency = result.parse().ok(),
            "load" if words.len() == 6 => {
                let (bytes, micros): (Option<u64>, Option<u64>) = (words[4].parse().ok(), words[5].parse().ok());
                if let (Some(bytes), Some(micros @ 1..)) = (bytes, micros) {
                    talk.rate = Some(bytes.saturating_mul(1_000_000) / micros);
                }
            }
            _ => {}
        }
    }
    talk.ports.extend(migration::first(&moves));
    talk
}

#[cfg(test)]
mod tests;
