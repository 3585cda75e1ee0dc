//! Questions about the BMCs. The first BMC is probed for its protocol: IPMI selects `method: ipmi`, and a BMC with only
//! Redfish selects the Redfish fence agent.

use anyhow::Result;

use super::draft::REMOVE;
use super::machines::Protocol;
use super::question::{Choice, Question, Values};
use super::secret::{SECRET_STORAGE, Secret};
use super::{MACHINES, QuestionContext, Wizard};
use crate::answers::load::value;
use crate::pair::facts::Facts;
use crate::pair::fencing::redfish;
use crate::ui::report::style::Tone;

/// Draft note: the user has chosen fencing by BMC, with either protocol.
pub(super) const CHOSEN: &str = "@bmc";
/// Draft note: the machines have no BMCs.
pub(super) const NONE: &str = "@no_bmc";
/// Draft note: `yes`, `again`, or `redfish` until the user has agreed to that protocol.
const PROBED: &str = "@bmc_probed";
/// Draft note: the second BMC does not share the login of the first.
const OWN_LOGIN: &str = "@bmc_login";
pub(crate) const PART: &str = "Fencing";

/// The explanation for a key in the section `fencing`.
pub(super) fn why(known: &QuestionContext<'_>, key: &str) -> (String, String) {
    known.step("stonith", &format!("fencing.{key}"))
}

/// The questions' ids use this form of a node's block, so that their answers are kept when the node is renamed.
pub(super) fn plain_block(n: usize) -> String {
    format!("fencing.node{}", n + 1)
}

/// The path of a node's block under `fencing`: the node's name, or `node1` or `node2` if the file already uses that
/// form.
pub(super) fn block(known: &QuestionContext<'_>, n: usize) -> String {
    let plain = plain_block(n);
    if known.draft.has(&plain) { plain } else { format!("fencing.{}", known.name(n)) }
}

/// Asks for the BMCs' addresses. IPMI is assumed until the first BMC has been probed.
pub(super) fn addresses(known: &QuestionContext<'_>) -> Question {
    let keys = [0, 1].map(|n| format!("{}.address", block(known, n)));
    let check = move |typed: &str| {
        let pair = |key: &str, value: &str| (key.to_owned(), value.to_owned());
        if typed.eq_ignore_ascii_case("none") {
            return Ok(vec![pair(NONE, "yes")]);
        }
        let words: Vec<&str> = typed.split([' ', ',']).filter(|word| !word.is_empty()).collect();
        if !(1..=2).contains(&words.len()) {
            return Err("Type two addresses with a space between them, or none.".to_owned());
        }
        let addresses = keys.iter().zip(words).map(|(key, address)| pair(key, address));
        Ok([pair(CHOSEN, "yes"), pair("fencing.method", "ipmi")].into_iter().chain(addresses).collect())
    };
    let text = format!("Addresses of the BMCs of {} and {}, in this order, or `none`", known.name(0), known.name(1));
    let hint = "Through the BMC (iLO, iDRAC, IMM...), one machine switches off the other when it stops answering. `none` shows other ways.";
    Question::checked(CHOSEN, PART, text, None, check).because((hint.to_owned(), why(known, "method").1))
}

impl Wizard<'_> {
    /// Probes the first BMC once its address is known, from the node that will use the BMC.
    pub(super) fn probe_bmc(&mut self, facts: &[Facts; 2]) -> Result<()> {
        let address = self.draft.get(&format!("{}.address", block(&self.known(facts), 0)));
        let is_due = self.draft.has(CHOSEN) && self.draft.get(PROBED).is_none_or(|note| note == "again");
        let Some((address, peer)) = address.zip(self.reach(MACHINES[1])).filter(|_| is_due) else { return Ok(()) };
        let protocol =
            self.wait(&format!("asking the BMC {address}"), |machines| machines.probe_bmc(&peer, &address))?;
        if protocol == Protocol::Unknown {
            let node = self.known(facts).name(1);
            let text = if self.draft.has("@lan:1") {
                format!(
                    "{node} has no address in your network yet, so the BMCs are tested after the reboot. IPMI is assumed."
                )
            } else {
                format!(
                    "{address} answers {node} neither by IPMI nor by Redfish. If the address is wrong, go back with Esc."
                )
            };
            self.asker.print(Tone::Warning, &text);
        }
        let note = if protocol == Protocol::Redfish { "redfish" } else { "yes" };
        self.draft = self.draft.with(&vec![(PROBED.to_owned(), note.to_owned())])?;
        Ok(())
    }

    /// Pins the certificate of each Redfish BMC at first contact, before any password is sent there. A certificate that the nodes trust
    /// needs no pin, and may then be renewed freely.
    pub(super) fn pin_certificates(&mut self, facts: &[Facts; 2]) -> Result<()> {
        if self.draft.get("fencing.agent").as_deref() != Some(redfish::AGENT) {
            return Ok(());
        }
        for n in 0..2 {
            let (block, asked) = (block(&self.known(facts), n), format!("@certificate:{n}"));
            let value = |key: &str| self.draft.get(&format!("{block}.{key}"));
            let is_decided =
                [redfish::FINGERPRINT, "ssl_insecure", "ssl_secure"].iter().any(|key| value(key).is_some());
            let Some((host, peer)) = value("ip").zip(self.reach(MACHINES[1 - n])) else { continue };
            if is_decided || self.draft.has(&asked) {
                continue;
            }
            let address = value("ipport").map_or_else(|| host.clone(), |port| format!("{host}:{port}"));
            let what = format!("reading the certificate of the BMC {address}");
            let mut values = vec![(asked, "yes".to_owned())];
            if let Some(fingerprint) = self.wait(&what, |machines| machines.bmc_fingerprint(&peer, &address))? {
                let text =
                    format!("From now on, only this certificate is accepted from {address}: SHA-256 {fingerprint}");
                self.asker.print(Tone::Faint, &text);
                values.push((format!("{block}.{}", redfish::FINGERPRINT), fingerprint));
            }
            self.draft = self.draft.with(&values)?;
        }
        Ok(())
    }
}

/// Offers Redfish if the first BMC speaks nothing else. It is no proposal, because the BMCs' certificates are then pinned.
pub(super) fn redfish_question(known: &QuestionContext<'_>) -> Option<Question> {
    known.draft.get(PROBED).filter(|note| note == "redfish")?;
    let mut values: Values = [("fencing.method", "agent"), ("fencing.agent", redfish::AGENT), (PROBED, "yes")]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .to_vec();
    for block in [0, 1].map(|n| block(known, n)) {
        let key = format!("{block}.address");
        if let Some(address) = known.draft.get(&key) {
            values.extend([(format!("{block}.ip"), address), (REMOVE.to_owned(), key)]);
        }
    }
    let choices =
        vec![Choice::values("Yes", values), Choice::value("No, I have now enabled IPMI over LAN", PROBED, "again")];
    let text = format!("The BMC of {} speaks Redfish, and no IPMI. Use that?", known.name(0));
    Some(Question::choose("@redfish", PART, text, choices).because(why(known, "agent")))
}

/// The next question about the BMCs. `address` and `user` are the names of the keys to set.
pub(super) fn login(known: &QuestionContext<'_>, [address, user]: [&str; 2]) -> Option<Question> {
    let of = |n: usize, key: &str| format!("{}.{key}", block(known, n));
    let lacks = |n: usize, key: &str| !known.draft.has(&of(n, key));
    if let Some(n) = (0..2).find(|n| lacks(*n, address)) {
        let text = format!("Address of the BMC of {}", known.name(n));
        return Some(
            Question {
                id: format!("{}.{address}", plain_block(n)),
                ..Question::text(of(n, address), PART, text, None)
            }
            .because(why(known, "<node>.address")),
        );
    }
    let n = (0..2).find(|n| lacks(*n, user) || lacks(*n, "password"))?;
    let is_shared = lacks(1, user) && lacks(1, "password") && !known.draft.has(OWN_LOGIN);
    if n == 1 && is_shared {
        return second_login(known, user);
    }
    let whose = if is_shared { "the BMCs".to_owned() } else { format!("the BMC of {}", known.name(n)) };
    let mut question = if lacks(n, user) {
        Question::text(of(n, user), PART, format!("User name for {whose}"), known.draft.get(&of(0, user)))
            .because(why(known, "<node>.user"))
    } else {
        password(known, n, &whose)
    };
    question.id = question.id.replace(&block(known, n), &plain_block(n));
    Some(question)
}

/// Proposes the first BMC's login for the second BMC.
fn second_login(known: &QuestionContext<'_>, user: &str) -> Option<Question> {
    let first = |key: &str| known.draft.get(&format!("{}.{key}", block(known, 0)));
    let mut values = vec![(format!("{}.{user}", block(known, 1)), first(user)?)];
    values.extend(secret(known, 1).same_as(known, &first("password")?));
    let choices = vec![
        Choice::values(format!("the same user and password as for {}", known.name(0)), values),
        Choice::value("another user or password", OWN_LOGIN, "yes"),
    ];
    let question = Question::choose(OWN_LOGIN, PART, format!("Which login has the BMC of {}?", known.name(1)), choices);
    Some(question.proposed(format!("BMC login of {}", known.name(1))).because(why(known, "<node>.user")))
}

fn secret(known: &QuestionContext<'_>, n: usize) -> Secret {
    let (key, file) = (format!("{}.password", block(known, n)), format!("{}.password", known.name(n)));
    Secret { key, file, variable: format!("BMC{}_PASSWORD", n + 1) }
}

/// Proposes where to store a BMC's password, then asks for the password.
fn password(known: &QuestionContext<'_>, n: usize, whose: &str) -> Question {
    let why = why(known, "<node>.password");
    if !known.draft.has(SECRET_STORAGE) {
        let choices = [
            ("in separate files next to the answers file, readable only by you (0600)", "file"),
            ("in environment variables that you set before each run", "env"),
            ("in the answers file, readable only by you (0600)", "clear"),
        ];
        let choices = choices.map(|(label, value)| Choice::value(label, SECRET_STORAGE, value)).to_vec();
        return Question::choose(SECRET_STORAGE, PART, "Where should the passwords be kept?", choices)
            .proposed("Passwords")
            .because(why);
    }
    let check = |typed: &str| {
        value::line(typed).map_err(|why| format!("The password {why}"))?;
        if typed.ends_with(char::is_whitespace) {
            return Err(
                "The password ends with a space, which Pacemaker cuts off: type it without the space, or set another password on the BMC."
                    .to_owned(),
            );
        }
        Ok(())
    };
    secret(known, n).question(known, PART, format!("Password for {whose}"), check).because(why)
}
