//! Questions about the static addresses that hapair should configure: to replace DHCP leases, and on a cable between
//! the two machines.

use std::net::Ipv4Addr;

use anyhow::Result;

use super::draft::Draft;
use super::hosts::NETWORK;
use super::question::{Choice, Question};
use super::{MACHINES, QuestionContext, Wizard, live};
use crate::answers::Connection;
use crate::answers::load::net;
use crate::pair::facts::Facts;
use crate::pair::facts::link::{Address, Link};
use crate::ui::report::style::Tone;

/// Draft notes for the cable search. `SEARCH` is `yes` or `no`. `CABLES` has one line "INTERFACE
/// INTERFACE OTHERS" for each cable found.
const SEARCH: &str = "@search";
const CABLES: &str = "@cables";
/// Draft note for the chosen cable: "INTERFACE INTERFACE", or `none`.
const CABLE: &str = "@cable";

/// The facts as they will be once the addresses in the draft are configured.
pub(super) fn facts_with_planned_addresses(draft: &Draft, facts: &[Facts; 2]) -> [Facts; 2] {
    let mut facts = facts.clone();
    for (n, facts) in facts.iter_mut().enumerate() {
        if facts.is_live {
            live::as_installed(facts);
        }
        for index in 0..draft.count(&format!("nodes[{n}].interfaces")) {
            let get = |key: &str| draft.get(&format!("nodes[{n}].interfaces[{index}].{key}"));
            let link = facts.links.iter_mut().find(|link| Some(&link.name) == get("name").as_ref());
            if let (Some(link), Some((address, prefix))) = (link, get("address").and_then(|it| net::cidr(&it).ok())) {
                (link.addresses, link.dhcp, link.carrier) = (vec![Address { address, prefix }], false, None);
                // DRBD must stay off the user's network, and the VMs must be on it, also if that network has no router.
                link.default_route |= get("gateway").is_some() || draft.get(&format!("@lan:{n}")) == get("name");
            }
        }
    }
    facts[1] = facts[draft.machines() - 1].clone();
    facts
}

/// The next question about static addresses. Nothing is asked if the file already has the cluster's addresses.
pub(super) fn addresses(known: &QuestionContext<'_>) -> Option<Question> {
    if known.draft.has("nodes[0].address") || !known.facts.iter().all(|facts| facts.setup.has_ifupdown) {
        return None;
    }
    let leased = |n: usize| {
        known.facts[n]
            .links
            .iter()
            .find_map(|link| instead_of_lease(known, n, link))
            .or_else(|| live::address(known, n))
    };
    if known.draft.machines() == 1 {
        return leased(0);
    }
    (0..2).find_map(leased).or_else(|| cable(known)).or_else(|| bond(known))
}

fn instead_of_lease(known: &QuestionContext<'_>, n: usize, link: &Link) -> Option<Question> {
    let [lease] = link.addresses[..] else { return None };
    if !link.dhcp || !["ethernet", "bond"].contains(&link.kind.as_str()) {
        return None;
    }
    let (name, note) = (known.name(n), format!("@lease:{n}:{}", link.name));
    match known.draft.get(&note).as_deref() {
        None => {}
        Some("other") => return Some(other_address(known, n, link, lease)),
        Some(_) => return None,
    }
    let is_here =
        known.draft.get(&format!("nodes[{n}].ssh")).is_some_and(|ssh| net::reach(&ssh) == Ok(Connection::Local));
    let other = if is_here && !known.facts[n].is_live {
        "another one; only at its console, since your SSH session would end"
    } else {
        "another one, outside the range of the DHCP server"
    };
    let same = known.draft.next_interface(n)(&link.name, format!("{}/{}", lease.address, lease.prefix), link.gateway);
    let choices = vec![
        Choice::values(format!("the same, {}, but static: reserve it in the DHCP server", lease.address), same),
        Choice::value(other, &note, "other"),
        Choice::value("none: it stays with DHCP, and gets no bridge for the VMs", &note, "none"),
    ];
    let text = format!("{name} has {} on {} from DHCP. Which static address should it get?", lease.address, link.name);
    // No other address can be proposed, because the range of the DHCP server is not known.
    let question = Question::choose(note, NETWORK, text, choices).proposed(format!("Address of {name}, {}", link.name));
    Some(question.because(known.step("addresses", "nodes[].interfaces")))
}

fn other_address(known: &QuestionContext<'_>, n: usize, link: &Link, lease: Address) -> Question {
    let (item, card, gateway) = (known.draft.next_interface(n), link.name.clone(), link.gateway);
    let login = known.draft.get(&format!("nodes[{n}].ssh")).and_then(|ssh| net::reach(&ssh).ok());
    // A host name probably resolves to the leased address of the default route's interface.
    let goes_through = |host: &str| host.parse().map_or(link.default_route, |own: Ipv4Addr| own == lease.address);
    let login = login.filter(|login| matches!(login, Connection::Ssh { host, .. } if goes_through(host)));
    let host_key = known.facts[n]
        .identity
        .host_keys
        .first()
        .filter(|_| !known.draft.has(&format!("nodes[{n}].host_key")))
        .cloned();
    let links = known.facts.iter().flat_map(|facts| &facts.links);
    let taken: Vec<Ipv4Addr> =
        links.flat_map(|link| link.addresses.iter().map(|own| own.address).chain(link.gateway)).collect();
    let check = move |typed: &str| {
        let cidr = if typed.contains('/') { typed.to_owned() } else { format!("{typed}/{}", lease.prefix) };
        let (address, _) = net::cidr(&cidr)?;
        if !lease.is_same_network(address) {
            return Err(format!("{address} is not in the network of {}/{}.", lease.address, lease.prefix));
        } else if address != lease.address && taken.contains(&address) {
            return Err(format!("{address} is in use, by the other machine or by the gateway."));
        }
        let mut values = item(&card, cidr, gateway);
        if let Some(old @ Connection::Ssh { user, port, .. }) = login.as_ref().filter(|_| address != lease.address) {
            let new = Connection::Ssh { user: user.clone(), host: address.to_string(), port: *port };
            let keys = [
                ("ssh", Some(new.to_string())),
                ("initial_ssh", Some(old.to_string())),
                ("host_key", host_key.clone()),
            ];
            values.extend(keys.into_iter().filter_map(|(key, value)| Some((format!("nodes[{n}].{key}"), value?))));
        }
        Ok(values)
    };
    let text = format!(
        "Static address of {} on {}, in the network of {}/{}",
        known.name(n),
        link.name,
        lease.address,
        lease.prefix
    );
    Question::checked(format!("nodes[{n}].interfaces"), NETWORK, text, None, check)
        .proposed_if(false, format!("New address of {}", known.name(n)))
        .because(known.step("addresses", "nodes[].interfaces[].address"))
}

fn idle_interfaces(facts: &[Facts; 2]) -> [Vec<String>; 2] {
    facts
        .each_ref()
        .map(|facts| facts.links.iter().filter(|link| link.is_idle()).map(|link| link.name.clone()).collect())
}

fn cable(known: &QuestionContext<'_>) -> Option<Question> {
    let (draft, idle) = (known.draft, idle_interfaces(known.facts));
    let why = |hint: &str| (hint.to_owned(), known.step("addresses", "nodes[].interfaces").1);
    if !draft.has(SEARCH) && idle.iter().all(|cards| !cards.is_empty()) {
        let text = format!(
            "Look for a cable between the unused interfaces ({} and {})?",
            idle[0].join(", "),
            idle[1].join(", ")
        );
        let question = Question::confirm(SEARCH, NETWORK, text, ["Yes", "No, there is none"], true);
        // Switching an interface on is a change before the review, so it needs consent of its own.
        let are_up = known.facts.iter().flat_map(|facts| &facts.links).all(|it| !it.is_idle() || it.carrier.is_some());
        let question = question.proposed_if(are_up, "Look for a cable");
        return Some(question.because(why("They are switched on for some seconds, and then left as they were.")));
    }
    let Some(chosen) = draft.get(CABLE) else {
        let choice = |line: &str| {
            let (cards, others) = line.rsplit_once(' ')?;
            let kind = if others == "0" { "a direct cable" } else { "through a switch that others use too" };
            Some(Choice::value(format!("{}, {kind}", cards.replace(' ', " to ")), CABLE, cards))
        };
        let mut choices: Vec<Choice> = draft.get(CABLES)?.lines().filter_map(choice).collect();
        // A network that others use too is not given addresses unless the user says so.
        let is_direct = draft.get(CABLES)?.lines().next()?.ends_with(" 0");
        choices.push(Choice::value("none", CABLE, "none"));
        let question =
            Question::choose(CABLE, NETWORK, "Which cable should get addresses, for DRBD and the cluster?", choices)
                .proposed_if(is_direct, "Cable");
        return Some(question.because(why(
            "On a cable of their own, the mirrors neither slow down your network nor can be read there.",
        )));
    };
    let cards = chosen.split_once(' ').map(|(first, second)| [first.to_owned(), second.to_owned()])?;
    if !idle[0].contains(&cards[0]) {
        return None;
    }
    let used: Vec<Address> =
        known.facts.iter().flat_map(|facts| &facts.links).flat_map(|link| link.addresses.clone()).collect();
    let is_free = move |address: &Ipv4Addr| !used.iter().any(|own| own.is_same_network(*address));
    let usual = [[10, 77, 0, 1], [172, 27, 77, 1], [192, 168, 177, 1]].map(Ipv4Addr::from).into_iter().find(&is_free);
    let text = format!("Address of {} on that cable; {} gets the next", known.name(0), known.name(1));
    let items = [0, 1].map(|n| known.draft.next_interface(n));
    let check = move |typed: &str| {
        let (address, prefix) = net::cidr(typed)?;
        let next = Ipv4Addr::from_bits(address.to_bits().saturating_add(1));
        if !is_free(&address) {
            return Err(format!("{address} is in a network that a machine has on another interface."));
        } else if !net::is_within(next, (address, prefix)) {
            return Err(format!("{next} would not be in the same network."));
        }
        Ok((0..2).flat_map(|n| items[n](&cards[n], format!("{}/{prefix}", [address, next][n]), None)).collect())
    };
    let question =
        Question::checked("@cable_address", NETWORK, text, usual.map(|address| format!("{address}/30")), check)
            .proposed("Addresses on the cable");
    Some(question.because(why("Only the two machines use this network, so any that you have nowhere else will do.")))
}

/// Offers to bond the chosen cable with a second cable of the same kind.
fn bond(known: &QuestionContext<'_>) -> Option<Question> {
    let draft = known.draft;
    let (chosen, cables) =
        (draft.get(CABLE).filter(|_| !draft.has("@bond") && draft.count("bonds") == 0)?, draft.get(CABLES)?);
    let first = chosen.split_once(' ')?;
    let all = || cables.lines().filter_map(|line| line.rsplit_once(' ')).map(|(cards, others)| (cards, others == "0"));
    let (_, is_direct) = all().find(|(cards, _)| *cards == chosen)?;
    let mut alike = all().filter(|(_, own)| *own == is_direct).filter_map(|(cards, _)| cards.split_once(' '));
    let second = alike.find(|cards| cards.0 != first.0 && cards.1 != first.1)?;
    let is_free = |name: &String| known.facts.iter().flat_map(|facts| &facts.links).all(|link| link.name != *name);
    let name = (0..100).map(|number| format!("bond{number}")).find(is_free)?;
    let mut keys = vec![("name", name.as_str()), ("members[0]", first.0), ("members[1]", second.0)];
    if (first.0, second.0) != (first.1, second.1) {
        keys.extend([("second_members[0]", first.1), ("second_members[1]", second.1)]);
    }
    let values = keys.into_iter().map(|(key, value)| (format!("bonds[0].{key}"), value.to_owned())).collect();
    let choices = vec![
        Choice::values(format!("yes, as {name}: either cable may fail"), values),
        Choice::value("no", "@bond", "no"),
    ];
    let text = format!("There is a second cable, {} to {}. Bond the two?", second.0, second.1);
    Some(
        Question::choose("@bond", NETWORK, text, choices)
            .proposed("Bond of two cables")
            .because(known.step("network", "bonds")),
    )
}

impl Wizard<'_> {
    /// Searches for cables once that has been agreed.
    pub(super) fn find_cables(&mut self, facts: &[Facts; 2]) -> Result<()> {
        let is_due = self.draft.get(SEARCH).as_deref() == Some("yes") && !self.draft.has(CABLES);
        let (true, Some(first), Some(second)) = (is_due, self.reach(MACHINES[0]), self.reach(MACHINES[1])) else {
            return Ok(());
        };
        // The search is slow, so a change of another setting does not repeat it.
        if self.cables.is_none() || self.history.was_asked() {
            let cards = idle_interfaces(&facts_with_planned_addresses(&self.draft, facts));
            let found = self.wait("looking for a cable", |machines| machines.find_cables([&first, &second], &cards))?;
            let why = match &found {
                Ok(cables) if !cables.is_empty() => None,
                Ok(_) => Some("No cable connects the unused interfaces, or IPv6 is off on them".to_owned()),
                Err(lost) => Some(format!("A machine {lost}")),
            };
            if let Some(why) = why {
                self.asker
                    .print(Tone::Warning, &format!("{why}. To look again, change `Look for a cable` in the review."));
            }
            self.cables = Some(found.unwrap_or_default());
        }
        let lines = self.cables.iter().flatten().map(|cable| format!("{} {}\n", cable.cards.join(" "), cable.others));
        self.draft = self.draft.with(&vec![(CABLES.to_owned(), lines.collect())])?;
        Ok(())
    }
}
