//! Questions about the UPS.

use crate::answers::SNMP_DRIVER;
use crate::answers::load::{net, value};
use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::{Choice, Question};
use crate::ui::wizard::secret::Secret;

const PART: &str = "Power";

/// The next question about the UPS. Only asked for a new pair with a mirror for each VM.
pub(crate) fn question(known: &QuestionContext<'_>) -> Option<Question> {
    if !known.new || known.draft.machines() != 2 || known.draft.get("storage.layout")? != "drbd-per-vm" {
        return None;
    }
    let question = match known.draft.get("@ups").as_deref() {
        None => {
            let choices = [("no, or not for now", "none"), ("one for both", "shared"), ("one each", "each")];
            let choices = choices.map(|(label, value)| Choice::value(label, "@ups", value)).to_vec();
            Question::choose("@ups", PART, "Do the machines have a UPS?", choices).proposed("UPS")
        }
        Some("shared") => link(known, 0, true)?,
        Some("each") => (0..2).find_map(|n| link(known, n, false))?,
        Some(_) => return None,
    };
    Some(question.because(known.step("ups", "ups")))
}

fn link(known: &QuestionContext<'_>, n: usize, is_shared: bool) -> Option<Question> {
    let (note, key) = (format!("@ups:{n}"), move |key: &str| format!("ups[{n}].{key}"));
    let whose = if is_shared { "the UPS".to_owned() } else { format!("the UPS of {}", known.name(n)) };
    let lacks = |name: &str| !known.draft.has(&key(name));
    match known.draft.get(&note).as_deref() {
        None => {
            let choice = |label: String, way: &str, keys: &[(&str, &str)]| {
                let mut values = vec![(note.clone(), way.to_owned())];
                // Set `feeds` of both UPSes at once, because the loader would reject a single UPS that feeds only one
                // node.
                let fed = (0..2).filter(|_| !is_shared && n == 0);
                values.extend(fed.map(|node| (format!("ups[{node}].feeds"), known.name(node))));
                values.extend(keys.iter().map(|(name, value)| (key(name), (*value).to_owned())));
                Choice::values(label, values)
            };
            let mut choices = Vec::new();
            for node in (0..2).filter(|node| is_shared || *node == n).map(|node| known.name(node)) {
                for (driver, makes) in [("usbhid-ups", "APC, CyberPower, Eaton"), ("nutdrv_qx", "most other makes")] {
                    choices.push(choice(
                        format!("by USB on {node}: {makes}"),
                        "usb",
                        &[("driver", driver), ("cable", &node)],
                    ));
                }
            }
            choices.push(choice("over the network, with SNMP".to_owned(), "snmp", &[("driver", SNMP_DRIVER)]));
            choices.push(choice("from another NUT server, such as a NAS".to_owned(), "server", &[]));
            Some(Question::choose(&note, PART, format!("How is {whose} read?"), choices))
        }
        Some("server") if lacks("server") => {
            Some(Question::text(key("server"), PART, format!("NAME@HOST of {whose}"), None))
        }
        Some("server") if lacks("user") => {
            let text = "User on that NUT server, which then waits for the pair (a Synology has monuser)";
            Some(Question::text(key("user"), PART, text, Some("monuser".to_owned())))
        }
        Some("server") if lacks("password") => {
            let (file, variable) = (format!("ups{}.password", n + 1), format!("UPS{}_PASSWORD", n + 1));
            let secret = Secret { key: key("password"), file, variable };
            Some(secret.question(known, PART, "Password of that user (a Synology has secret)".to_owned(), check_secret))
        }
        Some("snmp") if lacks("port") => {
            let check = move |typed: &str| Ok(vec![(key("port"), net::host(typed)?)]);
            Some(Question::checked(key("port"), PART, format!("Address of {whose}"), None, check))
        }
        Some("snmp") if lacks("community") => {
            let (file, variable) = (format!("ups{}.community", n + 1), format!("UPS{}_COMMUNITY", n + 1));
            let secret = Secret { key: key("community"), file, variable };
            Some(secret.question(known, PART, format!("SNMP community of {whose}"), check_secret))
        }
        Some(_) => None,
    }
}

fn check_secret(typed: &str) -> Result<(), String> {
    value::line(typed).map(drop).map_err(|why| format!("It {why}"))
}
