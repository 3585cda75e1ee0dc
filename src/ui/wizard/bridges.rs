//! Questions about the bridge through which the VMs reach the network.

use super::Known;
use super::question::{Choice, Question};
use crate::pair::facts::link::Link;

const PART: &str = "Network";

/// The interfaces that both machines have under the same name.
fn common<'a>(known: &Known<'a>) -> Vec<[&'a Link; 2]> {
    let [first, second] = known.facts.each_ref().map(|facts| &facts.links);
    first.iter().filter_map(|link| Some([link, second.iter().find(|other| other.name == link.name)?])).collect()
}

/// The bridges that VMs can use, each with the interface that has the first machine's address there, if any.
pub(super) fn available<'a>(known: &Known<'a>) -> Vec<(String, Option<&'a Link>)> {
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
pub(super) fn bridge(known: &Known<'_>) -> Option<Question> {
    let draft = known.draft;
    if let Some(interface) =
        draft.get("networks[0].interface").filter(|_| draft.get("@bridge").as_deref() == Some("vlan"))
    {
        let question = Question::text("networks[0].vlan", PART, format!("Which VLAN on {interface}?"), None);
        return (!draft.has("networks[0].vlan")).then(|| question.because(known.step("network", "networks[].vlan")));
    }
    if !known.new || draft.has("@bridge") || !available(known).is_empty() {
        return None;
    }
    let mut links = common(known);
    let is_cluster =
        |link: &Link| link.addresses.iter().any(|own| draft.get("nodes[0].address") == Some(own.address.to_string()));
    // Without an address, a card may be a member of a bond, or have no cable.
    links.retain(|both| {
        both.iter().all(|link| !["bridge", "wireless"].contains(&link.kind.as_str()) && !link.addresses.is_empty())
    });
    let is_login = |link: &Link| {
        link.addresses.iter().any(|own| {
            draft.get("nodes[0].ssh").is_some_and(|ssh| ssh.split(['@', ':']).nth(1) == Some(&own.address.to_string()))
        })
    };
    links.sort_by_key(|[link, _]| (!link.default_route, !is_login(link), is_cluster(link)));
    let [likely, _] = links.first()?;
    let taken = |name: &String| known.facts.iter().flat_map(|facts| &facts.links).any(|link| link.name == *name);
    let name = (0..100).map(|number| format!("br{number}")).find(|name| !taken(name))?;
    let choice = |label: String, link: &Link, note: &str| {
        let values = [("networks[0].bridge", name.as_str()), ("networks[0].interface", &link.name), ("@bridge", note)];
        Choice::values(label, values.map(|(key, value)| (key.to_owned(), value.to_owned())).to_vec())
    };
    let untagged = |[link, other]: &[&Link; 2]| {
        let route = if link.default_route { ", the default route" } else { "" };
        let label = format!("{name} on {} ({}{route})", link.name, link.addresses[0].address);
        if link.dhcp || other.dhcp {
            Choice::not(label, "it uses DHCP; give it a static address first")
        } else {
            choice(label, link, "untagged")
        }
    };
    let mut choices: Vec<Choice> = links.iter().map(untagged).collect();
    let none = Choice::value("none for now: the VMs have no network", "@bridge", "none");
    // Enter alone must not choose the cluster's own link, or ask for a VLAN that nobody has.
    choices.insert(if choices[0].open() { choices.len() } else { 0 }, none);
    choices.push(choice(format!("{name} in a VLAN on {}", likely.name), likely, "vlan"));
    let text = "Which bridge should hapair create for the virtual machines?";
    Some(Question::choose("networks[0].interface", PART, text, choices).because(known.step("network", "networks")))
}
