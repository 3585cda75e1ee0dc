//! Checks of the preparations that the answers allow hapair to make on freshly installed machines.

use super::{Evidence, Finding};
use crate::answers::{Answers, Create, Fix, NodeAnswers, StaticAddress};
use crate::node::At;
use crate::pair::device::{MIN_SIZE, bytes};
use crate::pair::facts::Facts;

/// The addresses in `interfaces` that a node does not have as static addresses yet.
pub(super) fn missing_static_addresses<'a>(
    node: &'a NodeAnswers,
    facts: &'a Facts,
) -> impl Iterator<Item = &'a StaticAddress> {
    node.interfaces.iter().filter(|wanted| facts.link(wanted.address).is_none_or(|link| link.dhcp))
}

/// Whether some checks have to wait for the steps `prepare` and `addresses`.
pub fn is_due(answers: &Answers, facts: &[Facts; 2]) -> bool {
    answers.nodes.iter().zip(facts).filter(|(node, _)| !node.later).any(|(node, facts)| {
        missing_static_addresses(node, facts).next().is_some() || !answers.fix.is_disjoint(&facts.setup.wanted)
    })
}

pub(super) fn preparation(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH {
        let (name, node, facts) = (Some(e.name(at)), &e.answers.nodes[at], &e.facts[at]);
        if facts.setup.needs(Fix::Sleep) && !e.will_fix(at, Fix::Sleep) {
            let what = "it has a desktop or a lid, and can suspend".to_owned();
            let next = "add `sleep` to the list `fix` in the answers, or run `systemctl mask sleep.target`";
            found.push(Finding::warning("sleep", name, what, next));
        }
        for wanted in missing_static_addresses(node, facts) {
            let others = facts.links.iter().filter(|link| link.name != wanted.interface);
            if let Some(link) =
                { others }.find(|link| link.addresses.iter().any(|own| own.is_same_network(wanted.address)))
            {
                let what = format!("{} for {} is in the network of {}", wanted.cidr(), wanted.interface, link.name);
                found.push(Finding::error("address", name, what, "give each interface a network of its own"));
            }
            let is_route = facts.links.iter().any(|link| link.name == wanted.interface && link.default_route);
            if is_route && wanted.gateway.is_none() {
                let what = format!("{} has the default route, which it would lose", wanted.interface);
                found.push(Finding::error("address", name, what, "add its `gateway` under `interfaces`"));
            }
        }
        if let Some((what, next)) =
            node.volume_group.as_ref().and_then(|group| volume_group_problem(group, e.answers.storage.create, facts))
        {
            found.push(Finding::error("backing-device", name, what, next));
        }
    }
}

/// The reason why the pool can't be created in `group`, and the remedy.
fn volume_group_problem(group: &str, create: Create, facts: &Facts) -> Option<(String, &'static str)> {
    let is_begun =
        ["hapair", "hapair_new"].iter().any(|name| facts.device_size(&format!("/dev/{group}/{name}")).is_some());
    if is_begun {
        return None;
    }
    let groups = &facts.setup.volume_groups;
    let Some(free) = groups.get(group) else {
        let names: Vec<&str> = groups.keys().map(String::as_str).collect();
        let has = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
        return Some((format!("there is no volume group {group}; it has {has}"), "correct `volume_group`"));
    };
    let needed = if let Create::Bytes(bytes) = create { bytes } else { MIN_SIZE };
    if *free < needed {
        let what = format!("the volume group {group} has {} free, and {} are needed", bytes(*free), bytes(needed));
        return Some((what, "lower `storage.create`, add a disk to the group, or name another `device`"));
    }
    facts.setup.scans_volumes.then(|| {
        (
            "LVM has `scan_lvs = 1`, and would find the pool twice".to_owned(),
            "set it to 0 in /etc/lvm/lvm.conf, or name a `device`",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::preflight::samples::Sample;

    #[test]
    fn what_the_install_will_repair_is_no_finding() {
        let mut sample = Sample::default();
        sample.facts[0].setup.wanted = [Fix::Sources, Fix::Clock, Fix::Sleep].into();
        sample.facts[0].clock.synchronized = Some(false);
        sample.asked[0].sources.failed =
            vec!["The repository 'cdrom://[Debian] bookworm Release' has no Release file".to_owned()];
        let address = sample.answers.nodes[0].address;
        let card = sample.facts[0].links.iter_mut().find(|link| link.has(address)).unwrap();
        let wanted = StaticAddress { interface: card.name.clone(), address, prefix: 24, gateway: None };
        card.addresses.clear();
        assert_eq!(sample.names(), ["clock-sync", "sleep", "address", "package-source"]);
        assert!(!is_due(&sample.answers, &sample.facts));
        sample.answers.fix = Fix::ALL.into();
        sample.answers.nodes[0].interfaces = vec![wanted];
        assert!(sample.names().is_empty() && is_due(&sample.answers, &sample.facts));
        sample.answers.nodes[0].interfaces[0].address =
            sample.answers.nodes[0].second_address.unwrap().to_bits().saturating_add(9).into();
        assert!(sample.find().iter().any(|finding| finding.what.contains("is in the network of eth2")));
    }

    #[test]
    fn a_volume_group_has_to_be_there_and_have_room() {
        let mut facts = Facts::default();
        facts.setup.volume_groups.insert("vg0".to_owned(), 10 << 30);
        let why = |group: &str, create: Create| {
            volume_group_problem(group, create, &facts).map(|(what, _)| what).unwrap_or_default()
        };
        assert_eq!(why("vg0", Create::Rest), "");
        assert_eq!(why("vg1", Create::Rest), "there is no volume group vg1; it has vg0");
        assert_eq!(why("vg0", Create::Bytes(11 << 30)), "the volume group vg0 has 10 GiB free, and 11 GiB are needed");
    }
}
