//! Questions about the machines: how to log in, their names, the networks they share.

use std::cmp::Reverse;
use std::net::Ipv4Addr;

use super::QuestionContext;
use super::draft::Draft;
use super::question::{Choice, Question};
use crate::answers::load::net;
use crate::pair::facts::Facts;
use crate::pair::facts::link::Link;

pub(super) const PART: &str = "The two machines";
pub(super) const NETWORK: &str = "Network";

/// Asks how to log in to the nodes. All other questions come after the nodes have been inspected.
pub(super) fn reach(draft: &Draft) -> Option<Question> {
    let n = (0..draft.machines()).find(|n| !draft.has(&format!("nodes[{n}].ssh")))?;
    let (text, more) = if n == 0 {
        (
            "How should hapair log in to the first machine? (user@host, or local)",
            "Whatever has to be done only once, such as creating the file system, is done on the first machine.",
        )
    } else {
        (
            "How should hapair log in to the second machine? (user@host, or later)",
            "Type `later` if it is still in use: the first then runs the VMs alone, with KVM, until it joins.",
        )
    };
    let check = move |typed: &str| {
        let alone = [("nodes[1].later", "true"), ("storage.layout", "drbd-per-vm"), ("hypervisor.kind", "kvm")];
        Ok(match (n, typed) {
            (1, "later") => alone.map(|(key, value)| (key.to_owned(), value.to_owned())).to_vec(),
            _ => vec![(format!("nodes[{n}].ssh"), typed.to_owned())],
        })
    };
    Some(Question::checked(format!("nodes[{n}].ssh"), PART, text, None, check).because((
        "Name root, or the user that Debian's installer has created.".to_owned(),
        format!(
            "{more}\nType user@host or user@host:port, such as admin@192.0.2.1. Host names and jump hosts from your ~/.ssh/config \
             work, and so does your SSH agent. If a host key is not known yet, you are shown it before anything is \
             sent. If your SSH key is not on the machine yet, hapair offers to install it.\nType `local` \
             for the machine that hapair itself runs on, if it is one of the two."
        ),
    )))
}

/// Asks whether an unknown host key really belongs to the machine.
pub(super) fn confirm_host_key(who: &str, file: &str) -> Question {
    let labels = ["Yes, I have compared it", "No, don't connect"];
    Question::confirm("@host_key", PART, format!("Is this the host key of {who}?"), labels, false).because((
        "An attacker in between would show a key of their own and receive everything meant for the machine.".to_owned(),
        format!(
            "To see the fingerprint of the key, run this on the machine's own console:\n\
         ssh-keygen -lf {file}\n\
         The hosting provider's control panel or the output of cloud-init may show it as well. If the two are the \
         same, answer yes: hapair saves the key for this pair and adds its fingerprint to the answers as `host_key`, so \
         that you are not asked again. From then on, any other key at this address is refused.\n\
         If they differ, or if you have nothing to compare with, answer no: nothing is sent to the machine."
        ),
    ))
}

/// Proposes the nodes' names: the machines' own host names, if they can be used.
pub(super) fn names(known: &QuestionContext<'_>) -> Option<Question> {
    let path = |n: usize| format!("nodes[{n}].name");
    let n = (0..2).find(|n| !known.draft.has(&path(*n)))?;
    let other = known.draft.get(&path(1 - n));
    let own = label(&known.facts[n]).filter(|name| Some(name) != other.as_ref());
    let default = own.unwrap_or(format!("node{}", n + 1));
    let which = if n == 0 { "first" } else { "second" };
    let question = Question::text(path(n), PART, format!("Name of the {which} machine"), Some(default));
    let question = question.proposed_if(n < known.draft.machines(), format!("Name of node {}", n + 1));
    Some(question.because(known.step("hosts", "nodes[].name")))
}

/// A machine's host name, if it can be used as a node's name.
fn label(facts: &Facts) -> Option<String> {
    let name = facts.hostname.split('.').next().unwrap_or_default().to_lowercase();
    let nobody = ["localhost", "debian", "ubuntu", "unassigned", "none"];
    net::host_label(&name).ok().filter(|name| !nobody.contains(&name.as_str()))
}

/// Proposes the cluster's name.
pub(super) fn cluster(known: &QuestionContext<'_>) -> Option<Question> {
    if known.draft.has("cluster") {
        return None;
    }
    let names = [0, 1].map(|n| known.draft.get(&format!("nodes[{n}].name")).unwrap_or_default());
    let stem: String = names[0].chars().zip(names[1].chars()).take_while(|(a, b)| a == b).map(|(a, _)| a).collect();
    let stem = stem.trim_end_matches(|c: char| !c.is_ascii_alphabetic());
    let default = if (3..=15).contains(&stem.len()) && stem != "node" { stem } else { "pair" };
    Some(
        Question::text("cluster", PART, "Name of the pair", Some(default.to_owned()))
            .proposed("Name of the pair")
            .because(known.step("messaging", "cluster")),
    )
}

/// A pair of interfaces, one on each node, whose addresses are in the same network.
struct SharedNetwork<'a> {
    links: [&'a Link; 2],
    addresses: [Ipv4Addr; 2],
    prefix: u8,
}

impl SharedNetwork<'_> {
    /// The speed of the slower end, if both report it.
    fn megabits(&self) -> Option<u64> {
        self.links.iter().map(|link| link.megabits).min().flatten()
    }

    fn is_default_route(&self) -> bool {
        self.links.iter().any(|link| link.default_route)
    }

    fn has_no_cable(&self) -> bool {
        self.links.iter().any(|link| link.carrier == Some(false))
    }

    fn describe(&self) -> String {
        let ([left, right], [own, other]) = (self.links, self.addresses);
        let mut words = format!("{} {own} to {} {other}/{}", left.name, right.name, self.prefix);
        match self.megabits() {
            Some(speed @ 1000..) => words.push_str(&format!(", {} Gbit/s", speed / 1000)),
            Some(speed) => words.push_str(&format!(", {speed} Mbit/s")),
            None => {}
        }
        if left.mtu.max(right.mtu) > 1500 {
            words.push_str(&format!(", MTU {}", left.mtu.min(right.mtu)));
        }
        if self.is_default_route() {
            words.push_str(", also the default route");
        }
        if self.links.iter().any(|link| link.dhcp) {
            words.push_str(", a lease from DHCP that may change");
        }
        if self.has_no_cable() {
            words.push_str(", no cable");
        }
        words
    }
}

/// All interface pairs that share a network, with dedicated links first.
fn shared_networks(facts: &[Facts; 2]) -> Vec<SharedNetwork<'_>> {
    let ends = |n: usize| facts[n].links.iter().flat_map(|link| link.addresses.iter().map(move |own| (link, own)));
    let mut wires = Vec::new();
    for (left, own) in ends(0) {
        for (right, other) in ends(1) {
            if own.prefix == other.prefix && own.address != other.address && own.is_same_network(other.address) {
                let addresses = [own.address, other.address];
                wires.push(SharedNetwork { links: [left, right], addresses, prefix: own.prefix });
            }
        }
    }
    wires.sort_by_key(|wire| (wire.has_no_cable(), wire.is_default_route(), Reverse(wire.megabits())));
    wires
}

/// Asks for the network of DRBD and the cluster, and for the second link.
pub(super) fn network(known: &QuestionContext<'_>) -> Option<Question> {
    let missing = [0, 1].map(|n| !known.draft.has(&format!("nodes[{n}].address")));
    let mut wires = if known.draft.machines() == 1 { Vec::new() } else { shared_networks(known.facts) };
    // The network used for the SSH login is probably also the users' network.
    let login = known.draft.get("nodes[0].ssh").and_then(|ssh| ssh.split(['@', ':']).nth(1)?.parse().ok());
    wires.sort_by_key(|wire| (wire.has_no_cable(), wire.is_default_route(), login == Some(wire.addresses[0])));
    let choices = |key: &str, skip: Option<Ipv4Addr>| -> Vec<Choice> {
        wires
            .iter()
            .filter(|wire| !wire.addresses.iter().any(|address| Some(*address) == skip))
            .map(|wire| {
                let value = |n: usize| (format!("nodes[{n}].{key}"), wire.addresses[n].to_string());
                Choice::values(wire.describe(), vec![value(0), value(1), ("@second".to_owned(), "ask".to_owned())])
            })
            .collect()
    };
    if missing == [true, true] && !wires.is_empty() && !known.draft.has("@addresses") {
        let mut choices = choices("address", None);
        choices.push(Choice::value("other addresses, typed by hand", "@addresses", "typed"));
        let text = "Which network carries DRBD and the cluster?";
        let why = known.step("messaging", "nodes[].address");
        let question = Question::choose("nodes[0].address", NETWORK, text, choices).because(why);
        return Some(question.proposed_if(!wires[0].has_no_cable(), "Link for DRBD"));
    }
    if let Some(n) = missing.iter().position(|missing| *missing) {
        let text = format!("Address of {} for DRBD and the cluster", known.name(n));
        let own = known.facts[n].links.iter().flat_map(|link| &link.addresses).next();
        let default = own.filter(|_| n < known.draft.machines()).map(|address| address.address.to_string());
        return Some(
            Question::text(format!("nodes[{n}].address"), NETWORK, text, default)
                .because(known.step("messaging", "nodes[].address")),
        );
    }
    // Ask about the second link only if the wizard also asked about the first: a file that names the first link has
    // already decided about the second.
    if known.draft.get("@second").as_deref() != Some("ask") || known.draft.has("nodes[0].second_address") {
        return None;
    }
    let first = known.draft.get("nodes[0].address").and_then(|address| address.parse().ok());
    let mut choices = choices("second_address", first);
    if choices.is_empty() {
        return None;
    }
    choices.push(Choice::value("none: a single cut cable then splits the pair", "@second", "none"));
    let why = known.step("messaging", "nodes[].second_address");
    let text = "Which network is the second link of the cluster?";
    Some(Question::choose("nodes[0].second_address", NETWORK, text, choices).because(why).proposed("Second link"))
}
