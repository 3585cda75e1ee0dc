//! Preflight queries that depend on the answers file and so are not part of a node's facts: name resolution, ports,
//! packages and fencing devices. The node's clock offset is measured here too.

use std::net::Ipv4Addr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::root_login;
use super::wire::UsedPorts;
use crate::answers::{Answers, Bmc, FencingMethod};
use crate::node::{At, Cmd, Node, Output, TransportError};
use crate::pair::facts::{clock, hosts_owner};
use crate::pair::fencing::login::{self, Login};
use crate::pair::fencing::redfish;
use crate::pair::fencing::sbd::SOFTDOG;

const SOURCES: &str = concat!(include_str!("../../plan/action/packages/mirror.sh"), include_str!("sources.sh"));

/// Sends an RMCP presence ping (ASF 2.0, section 3.2.4.2; IPMI 2.0, section 13.13) over UDP 623, which every BMC answers without
/// a password. Other power switches get an echo request from the system's own ping. [`SOFTDOG`] precedes this script.
const REACH: &str = r#"
for target; do
	host=${target#*:}
	case $target in
	bmc:*)
		perl -MIO::Socket::INET -e '
			my $s = IO::Socket::INET->new(Proto => "udp", PeerAddr => $ARGV[0], PeerPort => 623) or exit 1;
			for (1 .. 3) {
				send $s, pack("C12", 6, 0, 255, 6, 0, 0, 17, 190, 128, 0, 0, 0), 0;
				my $in = ""; vec($in, fileno $s, 1) = 1;
				exit 0 if select($in, undef, undef, 1) > 0 && defined recv $s, my $d, 512, 0;
			}
			exit 1' "$host" >/dev/null 2>&1 && echo "$target yes" || echo "$target no"
		;;
	ping:*) ping -c 2 -i 0.3 -W 2 "$host" >/dev/null 2>&1 && echo "$target yes" || echo "$target no" ;;
	block:*) [ -b "$host" ] && echo "$target yes" || echo "$target no" ;;
	hard:*) softdog "$host" && echo "$target no" || echo "$target yes" ;;
	char:*) [ -c "$host" ] && echo "$target yes" || echo "$target no" ;;
	esac
done
exit 0
"#;

/// The state of the package sources.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sources {
    /// Packages that are not installed yet.
    pub missing: Vec<String>,
    /// The packages in `missing` that the sources offer.
    pub available: Vec<String>,
    /// apt's error messages for failed downloads.
    pub failed: Vec<String>,
    /// The mirror in the answers file has no security updates for the release, and no other source has them either.
    pub outdated: bool,
    /// Whether the sources were checked at all.
    pub asked: bool,
}

/// The offset of a node's clock from the clock of the machine that runs hapair.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Offset {
    /// Milliseconds by which the clock is ahead.
    pub millis: i64,
    /// Uncertainty of `millis`, in milliseconds.
    pub unsure: i64,
}

/// One node's results of the preflight queries.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeQueryResults {
    /// The addresses that the node's own name resolves to.
    pub own: Vec<Ipv4Addr>,
    /// The addresses that the peer's name resolves to on this node.
    pub peer: Vec<Ipv4Addr>,
    /// Ports that are already in use.
    pub used: UsedPorts,
    pub sources: Sources,
    /// Each target that fencing needs, and whether the target is available: `bmc:192.0.2.9`, `ping:HOST`, `block:PATH`,
    /// `char:PATH`, `hard:PATH` (a watchdog that is not softdog).
    pub fencing: Vec<(String, bool)>,
    /// The results of the node's attempts to log in to the peer's BMC.
    pub logins: Vec<Login>,
    pub clock: Option<Offset>,
    /// The effective sshd settings for a root login from the peer.
    pub sshd: String,
    /// cloud-init, if it writes /etc/hosts.
    pub cloud_init: Option<hosts_owner::CloudInit>,
}

/// The hosts and devices that a node must reach for fencing, as arguments for [`REACH`].
fn targets(method: &FencingMethod, at: At) -> Vec<String> {
    match method {
        // A node uses the BMC of its peer.
        FencingMethod::Ipmi { nodes } => vec![format!("bmc:{}", nodes[at.peer()].address)],
        FencingMethod::Sbd { devices, watchdog } => {
            let mut targets: Vec<String> = devices.iter().map(|device| format!("block:{device}")).collect();
            targets.extend([format!("char:{watchdog}"), format!("hard:{watchdog}")]);
            targets
        }
        FencingMethod::Watchdog { watchdog } => vec![format!("char:{watchdog}"), format!("hard:{watchdog}")],
        // A Redfish BMC is tested by logging in, which proves more than a ping.
        FencingMethod::Agent { .. } if redfish_bmcs(method, at).next().is_some() => Vec::new(),
        FencingMethod::Agent { nodes, .. } => nodes[at.peer()]
            .iter()
            .filter(|(key, _)| key == "ip" || key == "ipaddr")
            .map(|(_, value)| format!("ping:{}", value.reveal()))
            .collect(),
        FencingMethod::Levels { methods } => methods.iter().flat_map(|method| targets(method, at)).collect(),
        FencingMethod::Ssh | FencingMethod::Manual => Vec::new(),
    }
}

/// The IPMI BMCs that a node would use for fencing, which are the peer's BMCs.
fn bmcs(method: &FencingMethod, at: At) -> impl Iterator<Item = &Bmc> {
    method.individual_methods().iter().filter_map(move |method| match method {
        FencingMethod::Ipmi { nodes } => Some(&nodes[at.peer()]),
        _ => None,
    })
}

/// The Redfish BMCs that a node would use for fencing, each with the command that tests the login.
fn redfish_bmcs(method: &FencingMethod, at: At) -> impl Iterator<Item = (redfish::Bmc<'_>, Cmd)> {
    redfish::Bmc::of(method, at.peer()).filter_map(|bmc| Some((bmc, bmc.read()?)))
}

/// A read-only command whose output ends with `yes` if `address` answers the IPMI presence ping.
pub fn ping_bmc(address: &str) -> Cmd {
    Cmd::read_sh(&reachability_script(), [format!("bmc:{address}")]).timeout(Duration::from_secs(30))
}

fn reachability_script() -> String {
    format!("{SOFTDOG}{REACH}")
}

/// The read-only commands to run on a node; `packages` may contain alternatives (`a|b`).
fn reads(answers: &Answers, packages: &[String], at: At) -> Vec<Cmd> {
    let name = |at: At| answers.nodes[at].name.as_str();
    let mirror = answers.packages.mirror.clone().unwrap_or_default();
    let fencing = targets(&answers.fencing.method, at);
    let mut reads = vec![
        Cmd::read(["getent", "hosts", name(at)]),
        Cmd::read(["getent", "hosts", name(at.peer())]),
        UsedPorts::read(),
        Cmd::read_sh(&reachability_script(), fencing).timeout(Duration::from_secs(30)),
        Cmd::read_sh(SOURCES, [mirror].into_iter().chain(packages.iter().cloned())).timeout(Duration::from_secs(180)),
        root_login::read(&answers.nodes[at], &answers.nodes[at.peer()]),
        hosts_owner::read(),
    ];
    for bmc in bmcs(&answers.fencing.method, at) {
        reads.push(login::read(
            &bmc.address,
            &bmc.user,
            bmc.password.reveal(),
            bmc.privilege.as_deref().unwrap_or_default(),
            "",
        ));
    }
    reads.extend(redfish_bmcs(&answers.fencing.method, at).map(|(_, read)| read));
    reads
}

/// The number of commands that precede the BMC logins in the result of [`reads`].
const BEFORE_LOGINS: usize = 7;

/// Queries a node in three round trips, two of which measure the clock offset.
pub fn query(node: &Node, answers: &Answers, packages: &[String], at: At) -> Result<NodeQueryResults, TransportError> {
    let outputs = node.read_all(&reads(answers, packages, at))?;
    let mut asked = parse(&outputs);
    let peer = &answers.nodes[at.peer()].name;
    let mut logins = outputs.iter().skip(BEFORE_LOGINS);
    for (bmc, output) in bmcs(&answers.fencing.method, at).zip(&mut logins) {
        asked.logins.push(login::evaluate(output, &bmc.address, &bmc.user, peer));
    }
    for ((bmc, _), output) in redfish_bmcs(&answers.fencing.method, at).zip(logins) {
        asked.logins.push(bmc.evaluate(output, peer));
    }
    for _ in 0..2 {
        let offset = offset(node)?;
        if asked.clock.is_none_or(|known| offset.is_some_and(|offset| offset.unsure < known.unsure)) {
            asked.clock = offset;
        }
    }
    Ok(asked)
}

fn local_time_millis() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_millis()).unwrap_or(i64::MAX)
}

fn offset(node: &Node) -> Result<Option<Offset>, TransportError> {
    let before = local_time_millis();
    let output = node.exec(&clock::now())?;
    let after = local_time_millis();
    Ok(clock::millis(&output)
        .map(|there| Offset { millis: there - i64::midpoint(before, after), unsure: (after - before) / 2 + 1 }))
}

fn parse(outputs: &[Output]) -> NodeQueryResults {
    let [own, peer, used, fencing, apt, sshd, owner] = Output::leading::<BEFORE_LOGINS>(outputs);
    NodeQueryResults {
        own: addresses(&own.text()),
        peer: addresses(&peer.text()),
        used: UsedPorts::parse(&used.text()),
        fencing: fencing
            .text()
            .lines()
            .filter_map(|line| line.rsplit_once(' '))
            .map(|(target, word)| (target.to_owned(), word == "yes"))
            .collect(),
        sources: sources(Some(apt).filter(|output| output.ok())),
        logins: Vec::new(),
        clock: None,
        sshd: sshd.text(),
        cloud_init: hosts_owner::cloud_init(owner),
    }
}

fn addresses(text: &str) -> Vec<Ipv4Addr> {
    text.lines().filter_map(|line| line.split_whitespace().next()?.parse().ok()).collect()
}

fn sources(output: Option<&Output>) -> Sources {
    let Some(output) = output else { return Sources::default() };
    let mut found = Sources { asked: true, ..Sources::default() };
    for (key, value) in output.text().lines().filter_map(|line| line.split_once(' ')) {
        match key {
            "missing" => found.missing.push(value.to_owned()),
            "candidate" => found.available.extend(value.split_whitespace().next().map(str::to_owned)),
            "security" => found.outdated = value == "none",
            "fetch" => found.failed.push(value.split_whitespace().collect::<Vec<_>>().join(" ")),
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::preflight::samples;
    use crate::node::scripted::{Scripted, fails, succeeds};
    use std::sync::Arc;

    #[test]
    fn the_output_of_a_node_is_parsed() {
        let asked = parse(&[
            succeeds("127.0.1.1       node1.example.org node1\n"),
            fails(2, ""),
            succeeds(""),
            succeeds("bmc:192.0.2.9 no\nblock:/dev/disk/by-id/a b yes\n"),
            succeeds(
                "missing sbd\nmissing nosuch\nfetch Failed to fetch http://192.0.2.77/x  Could not connect\nlists fresh\ncandidate sbd 1.5.2-1\n",
            ),
        ]);
        assert_eq!((asked.own, asked.peer.len()), (vec![Ipv4Addr::new(127, 0, 1, 1)], 0));
        assert_eq!(
            asked.fencing,
            [("bmc:192.0.2.9".to_owned(), false), ("block:/dev/disk/by-id/a b".to_owned(), true)]
        );
        assert_eq!(asked.sources.missing, ["sbd", "nosuch"]);
        assert_eq!(asked.sources.available, ["sbd"]);
        assert_eq!(asked.sources.failed, ["Failed to fetch http://192.0.2.77/x Could not connect"]);
        assert!(!parse(&[]).sources.asked);
    }

    #[test]
    fn each_node_checks_the_fencing_of_its_peer() {
        let mut answers = samples::answers();
        let at = |answers: &Answers, at| targets(&answers.fencing.method, at);
        assert_eq!(at(&answers, At::First), ["bmc:192.0.2.12"]);
        assert_eq!(at(&answers, At::Second), ["bmc:192.0.2.11"]);
        answers.fencing.method = FencingMethod::Levels {
            methods: vec![
                answers.fencing.method.clone(),
                FencingMethod::Sbd { devices: vec!["/dev/sdz".to_owned()], watchdog: "/dev/watchdog".to_owned() },
            ],
        };
        assert_eq!(
            at(&answers, At::First),
            ["bmc:192.0.2.12", "block:/dev/sdz", "char:/dev/watchdog", "hard:/dev/watchdog"]
        );
        answers.fencing.method = FencingMethod::Ssh;
        assert!(at(&answers, At::First).is_empty());
    }

    #[test]
    fn a_clock_that_is_ahead_is_measured() {
        let node = Scripted::new(|cmd| {
            Ok(if cmd.argv[0] == "date" {
                succeeds(format!("{}.500000000\n", (local_time_millis() + 7000) / 1000))
            } else {
                succeeds("")
            })
        });
        let node = Node { name: "node1".to_owned(), transport: Arc::new(node) };
        let asked = query(&node, &samples::answers(), &[], At::First).expect("an answer");
        let clock = asked.clock.expect("a clock");
        // The scripted node always reports half a second as the fraction, whatever it really is.
        assert!((clock.millis - 7000).abs() <= clock.unsure + 1000, "{clock:?}");
    }

    /// Runs the real script, with softdog as the first of two watchdogs.
    #[test]
    fn softdog_is_recognised_by_its_name() {
        use crate::node::{Transport as _, local::Local};
        let folder = tempfile::tempdir().expect("a folder");
        for (name, identity) in [("watchdog0", "Software Watchdog\n"), ("watchdog1", "iTCO_wdt\n")] {
            std::fs::create_dir(folder.path().join(name)).expect("made");
            std::fs::write(folder.path().join(name).join("identity"), identity).expect("written");
        }
        let script = reachability_script().replace("/sys/class/watchdog", &folder.path().to_string_lossy());
        let output = Local::new()
            .exec(&Cmd::read_sh(&script, ["hard:/dev/watchdog", "hard:/dev/watchdog1", "hard:/dev/watchdog2"]))
            .expect("an output");
        assert_eq!(output.text(), "hard:/dev/watchdog no\nhard:/dev/watchdog1 yes\nhard:/dev/watchdog2 yes\n");
    }

    /// Runs the real script on this machine, where a simulated BMC answers the RMCP ping.
    #[test]
    fn a_bmc_that_answers_is_seen() {
        use crate::node::{Transport as _, local::Local};
        // An address that only this process uses, because all BMCs use the same port.
        let [.., b, c, d] = std::process::id().to_be_bytes();
        let address = std::net::Ipv4Addr::new(127, b | 0x40, c, d).to_string();
        let bmc = match std::net::UdpSocket::bind((address.as_str(), 623)) {
            // Only root may bind that port.
            Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied => return,
            bound => bound.expect("the port of a BMC"),
        };
        let answer = std::thread::spawn(move || {
            let mut packet = [0; 64];
            // An empty packet ends the thread.
            loop {
                let (size, from) = match bmc.recv_from(&mut packet) {
                    // Other tests in this process cause signals.
                    Err(error) if error.kind() == std::io::ErrorKind::Interrupted => continue,
                    received => received.expect("a ping"),
                };
                if size == 0 {
                    return;
                }
                assert_eq!(packet[..size], [6, 0, 255, 6, 0, 0, 17, 190, 128, 0, 0, 0]);
                bmc.send_to(&[6, 0, 255, 6, 0, 0, 17, 190, 64, 0, 0, 16], from).expect("a pong");
            }
        });
        let there = format!("bmc:{address}");
        let words = [there.as_str(), "char:/dev/null", "char:/etc/passwd", "block:/dev/null", "hard:/dev/null"];
        let expected =
            format!("{there} yes\nchar:/dev/null yes\nchar:/etc/passwd no\nblock:/dev/null no\nhard:/dev/null yes\n");
        // The script waits three seconds for a BMC, and a busy machine may need longer.
        let said = || Local::new().exec(&Cmd::read_sh(&reachability_script(), words)).expect("an output").text();
        let seen = (0..20).any(|_| said() == expected);
        let ends = std::net::UdpSocket::bind((address.as_str(), 0)).expect("a socket");
        ends.send_to(&[], (address.as_str(), 623)).expect("sent");
        answer.join().expect("it was asked");
        assert!(seen, "{}", said());
    }
}
