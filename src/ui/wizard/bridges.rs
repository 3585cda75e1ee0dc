//! Questions about the bridge through which the VMs reach the network.

use super::QuestionContext;
use super::question::{Choice, Question};
use crate::pair::facts::link::Link;

const PART: &str = "Network";

/// Pairs each interface of the first machine with the second machine's interface in the same network, or else with the
/// same name.
fn common<'a>(known: &QuestionContext<'a>) -> Vec<[&'a Link; 2]> {
    let [first, second] = known.facts.each_ref().map(|facts| &facts.links);
    let both = |link: &'a Link| {
        let is_beside = |other: &&Link| {
            link.addresses.iter().any(|own| other.addresses.iter().any(|far| own.is_same_network(far.address)))
        };
        let beside = second.iter().filter(|other| link.kind != "bridge" && other.kind != "bridge").find(is_beside);
        Some([link, beside.or_else(|| second.iter().find(|other| other.name == link.name))?])
    };
    first.iter().filter_map(both).collect()
}

/// The bridges that VMs can use, each with the interface that has the first machine's address in that network, if any.
pub(super) fn available<'a>(known: &QuestionContext<'a>) -> Vec<(String, Option<&'a Link>)> {
    let existing = common(known).into_iter().filter(|links| links.iter().all(|link| link.kind == "bridge"));
    let mut bridges: Vec<_> = existing.map(|[link, _]| (link.name.clone(), Some(link))).collect();
    for number in 0..known.draft.count("networks") {
        let get = |key: &str| known.draft.get(&format!("networks[{number}].{key}"));
        let untagged = get("interface").filter(|_| get("vlan").is_none());
        let link = known.facts[0].links.iter().find(|link| Some(&link.name) == untagged.as_ref());
        bridges.extend(
            get("bridge").filter(|name| bridges.iter().all(|(known, _)| known != name)).map(|name| (name, link)),
        );
    }
    bridges
}

/// Proposes a bridge for a new pair that has none.
pub(super) fn bridge(known: &QuestionContext<'_>) -> Option<Question> {
    let draft = known.draft;
    if let Some(interface) =
        draft.get("networks[0].interface").filter(|_| draft.get("@bridge").as_deref() == Some("vlan"))
    {
        let question = Question::text("networks[0].vlan", PART, format!("Which VLAN on {interface}?"), None)
            .proposed_if(false, "VLAN of the bridge");
        return (!draft.has("networks[0].vlan")).then(|| question.because(known.step("network", "networks[].vlan")));
    }
    if !known.new || draft.has("@bridge") || !available(known).is_empty() {
        return None;
    }
    let mut links = common(known);
    let is_cluster =
        |link: &Link| link.addresses.iter().any(|own| draft.get("nodes[0].address") == Some(own.address.to_string()));
    // An interface without an address may be a member of a bond, or have no cable.
    links.retain(|both| {
        both.iter().all(|link| !["bridge", "wireless"].contains(&link.kind.as_str()) && !link.addresses.is_empty())
    });
    let is_login = |link: &Link| {
        link.addresses.iter().any(|own| {
            draft.get("nodes[0].ssh").is_some_and(|ssh| ssh.split(['@', ':']).nth(1) == Some(&own.address.to_string()))
        })
    };
    links.sort_by_key(|[link, _]| (!link.default_route, !is_login(link), is_cluster(link)));
    let likely = links.first()?;
    let taken = |name: &String| known.facts.iter().flat_map(|facts| &facts.links).any(|link| link.name == *name);
    let name = (0..100).map(|number| format!("br{number}")).find(|name| !taken(name))?;
    let choice = |label: String, [link, other]: &[&Link; 2], note: &str| {
        let mut values =
            vec![("networks[0].bridge", name.as_str()), ("networks[0].interface", &link.name), ("@bridge", note)];
        values.extend((other.name != link.name).then_some(("networks[0].second_interface", other.name.as_str())));
        Choice::values(label, values.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect())
    };
    let cards = |[link, other]: &[&Link; 2]| {
        if link.name == other.name { link.name.clone() } else { format!("{} and {}", link.name, other.name) }
    };
    let untagged = |both @ [link, other]: &[&Link; 2]| {
        let route = if link.default_route { ", the default route" } else { "" };
        let label = format!("{name} on {} ({}{route})", cards(both), link.addresses[0].address);
        if link.dhcp || other.dhcp {
            Choice::disabled(label, "it uses DHCP; give it a static address first")
        } else {
            choice(label, both, "untagged")
        }
    };
    let mut choices: Vec<Choice> = links.iter().map(untagged).collect();
    let none = Choice::value("none for now: the VMs have no network", "@bridge", "none");
    // The default choice must not be the cluster's own link, or a VLAN that may not exist.
    let is_usable = choices[0].is_enabled();
    choices.insert(if is_usable { choices.len() } else { 0 }, none);
    choices.push(choice(format!("{name} in a VLAN on {}", cards(likely)), likely, "vlan"));
    let text = "Which bridge should hapair create for the virtual machines?";
    let question = Question::choose("networks[0].interface", PART, text, choices).proposed_if(is_usable, "Bridge");
    Some(question.because(known.step("network", "networks")))
}
