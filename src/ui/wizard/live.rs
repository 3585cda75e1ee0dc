//! Questions about servers that run hapair's live system: the one-time code, and the addresses of their future systems.

use std::net::Ipv4Addr;

use anyhow::Result;

use super::draft::Draft;
use super::hosts::{NETWORK, PART};
use super::question::{Choice, Question, Reply};
use super::{QuestionContext, Wizard, describe_reach};
use crate::answers::load::net;
use crate::answers::{Connection, Fix};
use crate::node::live::Code;
use crate::pair::facts::Facts;
use crate::ui::report::style::Tone;

/// The first question at the console of a live system, which becomes the first node.
pub(super) fn other_server() -> Question {
    let check = |typed: &str| {
        let mut values = vec![("nodes[0].ssh", "local".to_owned())];
        if typed == "later" {
            let alone = [("nodes[1].later", "true"), ("storage.layout", "drbd-per-vm"), ("hypervisor.kind", "kvm")];
            values.extend(alone.map(|(key, value)| (key, value.to_owned())));
        } else {
            let address: Ipv4Addr = typed.parse().map_err(|_| "Type an address like 192.0.2.2, or later.")?;
            values.push(("nodes[1].ssh", format!("root@{address}")));
        }
        Ok(values.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
    };
    Question::checked("nodes[1].ssh", PART, "Address of the other server (or later)", None, check).because((
        "Boot the other server from the image too. Its console shows the address.".to_owned(),
        "This server becomes the first node. If the other server shows several addresses, type the first.\n\
         Type `later` if the other server is still in use: this server then runs the VMs alone until the other one joins."
            .to_owned(),
    ))
}

/// Removes what the installed system will not have: link-local addresses, and the need for repairs.
pub(super) fn as_installed(facts: &mut Facts) {
    facts.setup.wanted.retain(|fix| *fix == Fix::Watchdog);
    for link in &mut facts.links {
        link.addresses.retain(|own| !own.address.is_link_local());
        if link.addresses.is_empty() {
            (link.dhcp, link.default_route) = (false, false);
        }
    }
}

/// Whether the nodes will be installed without a way to the internet.
pub(super) fn is_offline(known: &QuestionContext<'_>) -> bool {
    known.facts[0].is_live && !known.draft.has("nodes[0].interfaces[0].gateway")
}

/// Asks for the address of a node in the user's network, if no DHCP server has proposed one.
pub(super) fn address(known: &QuestionContext<'_>, n: usize) -> Option<Question> {
    let (draft, name) = (known.draft, known.name(n));
    let (own, note) = (format!("nodes[{n}].interfaces[0]"), format!("@lan:{n}"));
    let first = |key: &str| draft.get(&format!("nodes[0].interfaces[0].{key}")).filter(|_| n == 1);
    let why = |key: &str| known.step("system-files", &format!("nodes[].interfaces[].{key}"));
    if !known.facts[n].is_live {
        return None;
    }
    let Some(card) = draft.get(&note) else {
        if draft.has(&own) {
            return None;
        }
        let mut links: Vec<_> = known.facts[n].links.iter().filter(|link| link.kind == "ethernet").collect();
        links.sort_by_key(|link| (link.carrier != Some(true), Some(&link.name) != first("name").as_ref()));
        let is_plugged = |index: usize| links.get(index).is_some_and(|link| link.carrier == Some(true));
        let is_obvious = is_plugged(0) && (!is_plugged(1) || Some(&links[0].name) == first("name").as_ref());
        let choice = |(index, link): (usize, &&crate::pair::facts::link::Link)| {
            let cable = if is_plugged(index) { "" } else { ", no cable" };
            Choice::value(format!("{} ({}{cable})", link.name, link.mac), &note, &link.name)
        };
        let choices: Vec<Choice> = links.iter().enumerate().map(choice).collect();
        let text = format!("Which network interface connects {name} to your network?");
        let hint =
            "The VMs, the BMCs and your own computer are in that network. A cable between the two servers comes next.";
        let question =
            Question::choose(&note, NETWORK, text, choices).proposed_if(is_obvious, format!("Interface of {name}"));
        return links.first().map(|_| question.because((hint.to_owned(), why("name").1)));
    };
    if !draft.has(&own) {
        let next = first("address").and_then(|cidr| net::cidr(&cidr).ok());
        let next = next
            .map(|(address, prefix)| format!("{}/{prefix}", Ipv4Addr::from_bits(address.to_bits().saturating_add(1))));
        let (item, gateway) = (known.draft.next_interface(n), first("gateway").and_then(|it| it.parse().ok()));
        let check = move |typed: &str| net::cidr(typed).map(|_| item(&card, typed.to_owned(), gateway));
        let text = format!("Address of {name} in your network, such as 192.0.2.1/24");
        let hint = if n == 0 {
            "The other server gets the next address; the review can change that.".to_owned()
        } else {
            why("address").0
        };
        let question = Question::checked(format!("{own}.address"), NETWORK, text, next, check);
        return Some(question.proposed(format!("Address of {name}")).because((hint, why("address").1)));
    }
    let key = format!("{own}.gateway");
    let check = move |typed: &str| {
        let gateway = (!typed.eq_ignore_ascii_case("none")).then(|| (key.clone(), typed.to_owned()));
        Ok(gateway.into_iter().chain([("@gateway".to_owned(), typed.to_owned())]).collect())
    };
    let hint = "The install needs no internet access, but updates and cloud images do.".to_owned();
    let question = Question::checked("@gateway", NETWORK, "Address of your router, or `none`", None, check);
    (n == 0 && !draft.has("@gateway")).then(|| question.proposed_if(false, "Router").because((hint, why("gateway").1)))
}

/// The draft with the login at which a live system is reached once it is installed, if that login differs.
pub(super) fn with_later_logins(mut draft: Draft, facts: &[Facts; 2]) -> Result<Draft> {
    for n in (0..draft.machines()).filter(|n| facts[*n].is_live) {
        let key = |key: &str| format!("nodes[{n}].{key}");
        let planned = |index: usize| net::cidr(&draft.get(&key(&format!("interfaces[{index}].address")))?).ok();
        let planned: Vec<String> =
            (0..draft.count(&key("interfaces"))).filter_map(planned).map(|it| it.0.to_string()).collect();
        let Some(old @ Connection::Ssh { host, .. }) = &draft.get(&key("ssh")).and_then(|it| net::reach(&it).ok())
        else {
            continue;
        };
        if let Some(address) = planned.first().filter(|_| !planned.contains(host) && !draft.has(&key("initial_ssh"))) {
            draft =
                draft.with(&vec![(key("ssh"), format!("root@{address}")), (key("initial_ssh"), old.to_string())])?;
        }
    }
    Ok(draft)
}

impl Wizard<'_> {
    /// Asks for the code of a live system until the login succeeds. The inner error is a message for the user.
    pub(super) fn log_in_with_code(&mut self, section: &str, reach: &Connection) -> Result<Result<(), String>> {
        let check =
            |typed: &str| Code::parse(typed).map(|_| Vec::new()).map_err(|why| format!("Type it again: {why}."));
        let question = Question::checked("@code", PART, "One-time code on that server's console", None, check).because((
            "The code proves to each of the two servers that it talks to the right one.".to_owned(),
            "hapair checks the server's SSH host key against the code before it sends anything. It then logs in with the \
             code, and installs its own SSH key. The code works only once."
                .to_owned(),
        ));
        loop {
            let Reply::Answer { input, .. } = self.asker.ask(&question, &|_| Ok(()))? else {
                return Ok(Err(format!("Nothing was sent to {}.", describe_reach(reach))));
            };
            let code = Code::parse(&input).map_err(anyhow::Error::msg)?;
            match self.wait("checking the code", |machines| machines.log_in_with_code(reach, &code))? {
                Ok(fingerprint) => {
                    self.draft = self.draft.with(&vec![(format!("{section}.host_key"), fingerprint)])?;
                    return self.log_in(section, reach);
                }
                Err(error) => self.asker.print(Tone::Bad, &format!("Not logged in: {error:#}.")),
            }
        }
    }
}
