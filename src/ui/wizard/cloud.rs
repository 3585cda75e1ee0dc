//! Questions about a VM from a cloud image: which image, who may log in, and at which address.

use std::net::Ipv4Addr;
use std::path::Path;

use super::question::Question;
use super::{QuestionContext, bridges};
use crate::answers::load::{self, net, value};

const PART: &str = "Virtual machines";

/// The default cloud image, which has drivers for the virtual hardware of both hypervisors.
const IMAGE: &str = "https://cloud.debian.org/images/cloud/trixie/latest/debian-13-generic-amd64.qcow2";

/// Asks for the image of the VM with this number.
pub(super) fn image(known: &QuestionContext<'_>, n: usize, name: &str) -> Question {
    let key = format!("vms[{n}].from");
    let id = key.clone();
    let check = move |typed: &str| Ok(vec![(key.clone(), existing(typed)?)]);
    Question::checked(id, PART, "URL or path of the cloud image", Some(IMAGE.to_owned()), check)
        .proposed_if(n == 0 && known.new && !known.lab, format!("Image of {name}"))
        .because(known.step("vms", "vms[].from"))
}

/// Converts a typed file location to the form used in the answers. Fails for a local file that does not exist.
pub(super) fn existing(typed: &str) -> Result<String, String> {
    let place = load::with_machine(typed);
    match place.strip_prefix("here:") {
        Some(path) if !Path::new(path).is_file() => Err(format!("there is no file {path} on this machine")),
        _ => Ok(place),
    }
}

/// The next question about the VM's login, asked once the VM has its bridge.
pub(super) fn login(known: &QuestionContext<'_>, n: usize, name: &str) -> Option<Question> {
    let draft = known.draft;
    let of = |key: &str| format!("vms[{n}].cloud_init.{key}");
    let why = |key: &str| known.step("vms", &format!("vms[].{key}"));
    let (sum, unchecked) = (format!("vms[{n}].sha256"), format!("@sha256:{n}"));
    if draft.get(&format!("vms[{n}].from")).is_some_and(|from| value::is_url(&from))
        && !draft.has(&sum)
        && !draft.has(&unchecked)
    {
        let id = sum.clone();
        let check =
            move |typed: &str| Ok(vec![(if typed == "none" { &unchecked } else { &sum }.clone(), typed.to_owned())]);
        return Some(
            Question::checked(id, PART, "SHA-256 checksum of the image", Some("none".to_owned()), check)
                // Debian replaces the default image every few weeks, so its checksum would not stay valid.
                .proposed_if(
                    draft.get(&format!("vms[{n}].from")).as_deref() == Some(IMAGE),
                    format!("Checksum for {name}"),
                )
                .because(why("sha256")),
        );
    }
    if !draft.has(&of("ssh_keys")) {
        let list = of("ssh_keys");
        let check = move |typed: &str| {
            let pasted = crate::answers::load::public_key::parse(typed).map(|key| vec![key]);
            let keys = if pasted.is_ok() || typed.contains("PRIVATE KEY") { pasted } else { load::public_keys(typed) }?;
            Ok(keys.into_iter().enumerate().map(|(index, key)| (format!("{list}[{index}]"), key)).collect())
        };
        let text = format!("Your public SSH key for {name}, or its file");
        let question = Question::checked(of("ssh_keys"), PART, text, known.own_key.clone(), check);
        return Some(question.proposed(format!("SSH key for {name}")).because(why("cloud_init.ssh_keys")));
    }
    let bridge = draft.get(&format!("vms[{n}].bridge")).filter(|bridge| bridge != "none")?;
    let link = bridges::available(known).into_iter().find(|(name, _)| *name == bridge).and_then(|(_, link)| link);
    let (address, dhcp) = (of("address"), format!("@dhcp:{n}"));
    if !draft.has(&address) && !draft.has(&dhcp) {
        let links = known.facts.iter().flat_map(|facts| &facts.links);
        let taken: Vec<Ipv4Addr> = links.flat_map(|link| &link.addresses).map(|own| own.address).collect();
        let check = move |typed: &str| {
            if typed.eq_ignore_ascii_case("dhcp") {
                return Ok(vec![(dhcp.clone(), typed.to_owned())]);
            }
            let (own, _) = net::cidr(typed)?;
            if taken.contains(&own) {
                return Err(format!("{own} is the address of one of the two machines; choose a free one"));
            }
            Ok(vec![(address.clone(), typed.to_owned())])
        };
        let beside = link.and_then(|link| link.addresses.first());
        let like = beside.map_or_else(|| "192.0.2.10/24".to_owned(), |own| format!("{}/{}", own.address, own.prefix));
        let text = format!("A free address for {name}, written like {like}, or dhcp");
        return Some(
            Question::checked(of("address"), PART, text, Some("dhcp".to_owned()), check)
                .proposed(format!("Address of {name}"))
                .because(why("cloud_init.address")),
        );
    }
    for (key, what) in [("gateway", "Gateway"), ("dns", "Name server")] {
        let (path, none) = (of(key), format!("@{key}:{n}"));
        if draft.has(&address)
            && !draft.has(&path)
            && !draft.has(&none)
            && (key == "gateway" || draft.has(&of("gateway")))
        {
            let known_router = draft.get(&of("gateway")).or_else(|| Some(link?.gateway?.to_string()));
            // A guest in another network may not reach the nodes' name server.
            let shares_router = link.and_then(|link| link.gateway).map(|it| it.to_string()) == known_router;
            let name_server = known.facts.iter().find_map(|facts| facts.setup.name_server);
            let name_server = name_server.filter(|_| key == "dns" && shares_router).map(|it| it.to_string());
            let default = Some(name_server.or(known_router).unwrap_or_else(|| "none".to_owned()));
            let check =
                move |typed: &str| Ok(vec![(if typed == "none" { &none } else { &path }.clone(), typed.to_owned())]);
            let (text, is_detected) = (format!("{what} of {name}"), default.as_deref() != Some("none"));
            let question = Question::checked(of(key), PART, &text, default, check).proposed_if(is_detected, text);
            return Some(question.because(why(&format!("cloud_init.{key}"))));
        }
    }
    None
}
