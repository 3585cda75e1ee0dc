//! Questions about fencing: how a node switches off its peer when the peer no longer responds.

use super::QuestionContext;
use super::bmc::{self, PART, block, why};
use super::draft::ADD_WATCHDOG;
use super::question::{Choice, Question};
use crate::answers::load::value;
use crate::answers::{Timing, is_public_parameter};
use crate::pair::device::{bytes, is_unique_serial};

/// The next question about fencing.
pub(super) fn fencing(known: &QuestionContext<'_>) -> Option<Question> {
    let draft = known.draft;
    let Some(method) = draft.get("fencing.method") else {
        if !draft.has(bmc::NONE) {
            return Some(bmc::addresses(known));
        }
        let choices = [
            ("a fence agent: a switched power strip, a hypervisor's API...", "agent"),
            ("SBD: a watchdog in each machine and a small shared disk", "sbd"),
            ("watchdog: no BMC; a watchdog in each machine, and a third small machine as witness", "watchdog"),
            ("SSH: only for trying things out, it can't stop a machine that hangs", "ssh"),
        ];
        let choice = |(label, value): (&str, &str)| match value {
            "watchdog" if !is_per_vm(known) => Choice::disabled(label, "needs a mirror for each VM"),
            _ => Choice::value(label, "fencing.method", value),
        };
        let choices = choices.map(choice).to_vec();
        let text = "How can a machine that no longer responds be switched off?";
        return Some(Question::choose("fencing.method", PART, text, choices).because(why(known, "method")));
    };
    match method.to_ascii_lowercase().as_str() {
        "ipmi" => bmc::redfish_question(known)
            .or_else(|| bmc::login(known, ["address", "user"]))
            .or_else(|| second_method(known)),
        "agent" if draft.has(bmc::CHOSEN) => bmc::login(known, ["ip", "username"]).or_else(|| second_method(known)),
        "sbd" => sbd(known),
        "agent" => agent(known),
        "ssh" if !known.lab && !draft.has("fencing.accept_unsafe") => Some(accept(known)),
        _ => None,
    }
}

/// Offers a second fencing method. A BMC loses power together with its machine, so going without a second method
/// requires typed consent.
fn second_method(known: &QuestionContext<'_>) -> Option<Question> {
    const NOTE: &str = "@second_method";
    const RISK: &str = "If a machine loses its power, its BMC does too; its VMs then stay off until a person steps in";
    if !known.draft.has(bmc::CHOSEN) || known.draft.has(NOTE) {
        return None;
    }
    let can_have_witness = is_per_vm(known);
    let check = move |typed: &str| {
        let pair = |key: &str, value: &str| (key.to_owned(), value.to_owned());
        match typed {
            "accept" => Ok(vec![pair(NOTE, "accepted")]),
            _ if !can_have_witness => Err("Type the word accept, or go back with Esc.".to_owned()),
            _ if typed.contains('@') || typed == "local" => {
                Ok(vec![pair(ADD_WATCHDOG, "yes"), pair("witness.ssh", typed)])
            }
            _ => Err("Type a login such as root@nas:2222, or `local` for this machine, or the word accept.".to_owned()),
        }
    };
    let (text, cure) = if can_have_witness {
        (
            "Login to a witness (user@host[:port]), or `accept` to fence by the BMCs only",
            " A NAS or a third machine as witness prevents that; `hapair witness add` adds one later.",
        )
    } else {
        ("The BMCs are the only way of fencing. Type `accept` to go on without a second one", "")
    };
    let why = (format!("{RISK}.{cure}"), known.step("witness", "witness").1);
    Some(Question::checked(NOTE, PART, text, None, check).because(why))
}

fn is_per_vm(known: &QuestionContext<'_>) -> bool {
    known.draft.get("storage.layout").is_some_and(|layout| layout.eq_ignore_ascii_case("drbd-per-vm"))
}

/// For a new pair, asks how soon an unresponsive node should be fenced, and proposes the timing that suits the
/// machines.
pub(super) fn timing(known: &QuestionContext<'_>) -> Option<Question> {
    const KEY: &str = "timing";
    let draft = known.draft;
    if !known.new || !is_per_vm(known) || draft.has(KEY) {
        return None;
    }
    let two_links = draft.has("nodes[0].second_address");
    let doubts = [
        (known.lab, "these machines share their processors"),
        (draft.get("hypervisor.kind").as_deref() == Some("xen"), "busy guests can hold up Xen's dom0"),
        (!two_links, "the only cluster link also carries the mirrors"),
    ];
    let fast = format!("fast: after {} s", Timing::Fast.lost_after(two_links));
    let patient = format!("patient: after {} s", Timing::Patient.lost_after(two_links));
    let choices = match doubts.into_iter().find(|(holds, _)| *holds) {
        None => [(format!("{fast}; fits KVM with two cluster links"), "fast"), (patient, "patient")],
        Some((_, why)) => [(format!("{patient}, since {why}"), "patient"), (fast, "fast")],
    };
    let choices = choices.map(|(label, value)| Choice::value(label, KEY, value)).to_vec();
    let why = "The sooner a silent machine is switched off, the sooner its VMs run again; but one that was only held up is switched off too.";
    let question = Question::choose(KEY, "Failover", "When does a silent machine count as lost?", choices)
        .proposed("Failover timing");
    Some(question.because((why.to_owned(), known.step("messaging", KEY).1)))
}

fn sbd(known: &QuestionContext<'_>) -> Option<Question> {
    const KEY: &str = "fencing.devices[0]";
    if known.draft.has("fencing.devices") {
        return None;
    }
    let [left, right] = known.facts;
    let shared = |serial: &String| is_unique_serial(serial) && right.disks.iter().any(|other| other.serial == *serial);
    let mut choices: Vec<Choice> = left
        .disks
        .iter()
        .filter(|disk| shared(&disk.serial))
        .filter_map(|disk| {
            let id = disk.by_id.first()?;
            let label = format!("{}, {}, S/N {}, on both", disk.name, bytes(disk.bytes), disk.serial);
            Some(match disk.uses.first() {
                Some(used) => Choice::disabled(label, used.clone()),
                None => Choice::value(label, KEY, format!("/dev/disk/by-id/{id}")),
            })
        })
        .collect();
    let question = if !choices.iter().any(Choice::is_enabled) || known.draft.has("@sbd") {
        Question::text(KEY, PART, "Path of the small shared disk for SBD", None)
    } else {
        choices.push(Choice::value("another path, typed by hand", "@sbd", "typed"));
        Question::choose(KEY, PART, "Which shared disk should SBD use?", choices)
    };
    Some(question.because(why(known, "devices")))
}

fn agent(known: &QuestionContext<'_>) -> Option<Question> {
    if !known.draft.has("fencing.agent") {
        let text = "Name of the fence agent (such as fence_apc_snmp)";
        return Some(Question::text("fencing.agent", PART, text, None).because(why(known, "agent")));
    }
    let n = (0..2).find(|n| !known.draft.has(&block(known, *n)))?;
    let text = format!("Agent parameters for switching off {} (ip=... plug=... password=env:NAME)", known.name(n));
    let key = block(known, n);
    let parameter = move |word: &str| match word.split_once('=') {
        // A path is not a secret: some agents want the name of a key file.
        Some((name, value))
            if !is_public_parameter(name) && !["env:", "file:", "/"].iter().any(|begin| value.starts_with(begin)) =>
        {
            Err(format!(
                "What you type here is visible, and {name} may be a secret: write {name}=env:NAME (an environment variable) or {name}=file:PATH"
            ))
        }
        Some((name, value)) if !name.is_empty() && !value.is_empty() => Ok((format!("{key}.{name}"), value.to_owned())),
        _ => Err(format!("{} is not a parameter; write name=value pairs, separated by spaces", value::quote(word))),
    };
    let check = move |typed: &str| typed.split_whitespace().map(&parameter).collect();
    Some(Question::checked(bmc::plain_block(n), PART, text, None, check).because(why(known, "<node>.<parameter>")))
}

/// SSH is not real fencing, so the user has to type a word to accept it.
fn accept(known: &QuestionContext<'_>) -> Question {
    const KEY: &str = "fencing.accept_unsafe";
    let check = |typed: &str| {
        if typed == "unsafe" {
            return Ok(vec![(KEY.to_owned(), "ssh".to_owned())]);
        }
        Err("Type the word unsafe, or go back with Esc and choose another method.".to_owned())
    };
    let text =
        "SSH can't stop a machine that hangs: both may then write to the same data. Type `unsafe` to accept that";
    Question::checked(KEY, PART, text, None, check).because(why(known, "accept_unsafe"))
}
