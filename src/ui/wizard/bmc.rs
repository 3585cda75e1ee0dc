//! Questions about the BMCs. The first BMC is probed for its protocol: IPMI selects `method: ipmi`, and a BMC with only
//! Redfish selects the Redfish fence agent.

use anyhow::Result;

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
const PROBED: &str = "@bmc_probed";
pub(crate) const PART: &str = "Fencing";

/// The explanation for a key in the section `fencing`.
pub(super) fn why(known: &QuestionContext<'_>, key: &str) -> (String, String) {
    known.step("stonith", &format!("fencing.{key}"))
}

/// The path of a node's block under `fencing`: the node's name, or `node1` or `node2` if the file already uses that
/// form.
pub(super) fn block(known: &QuestionContext<'_>, n: usize) -> String {
    let plain = format!("fencing.node{}", n + 1);
    if known.draft.has(&plain) { plain } else { format!("fencing.{}", known.name(n)) }
}

/// Asks for the first BMC's address. IPMI is assumed until the BMC has been probed.
pub(super) fn first_address(known: &QuestionContext<'_>) -> Question {
    let (key, text) = (format!("{}.address", block(known, 0)), format!("Address of the BMC of {}", known.name(0)));
    let id = key.clone();
    let check =
        move |typed: &str| Ok(vec![("fencing.method".to_owned(), "ipmi".to_owned()), (key.clone(), typed.to_owned())]);
    Question::checked(id, PART, text, None, check).because(why(known, "<node>.address"))
}

impl Wizard<'_> {
    /// Probes the first BMC once its address is known, from the node that will use the BMC. Returns `false` if the
    /// answers have changed.
    pub(super) fn probe_bmc(&mut self, facts: &[Facts; 2]) -> Result<bool> {
        let address = self.draft.get(&format!("{}.address", block(&self.known(facts), 0)));
        let is_due = self.draft.has(CHOSEN) && !self.draft.has(PROBED);
        let Some((address, peer)) = address.zip(self.reach(MACHINES[1])).filter(|_| is_due) else { return Ok(true) };
        let protocol =
            self.wait(&format!("asking the BMC {address}"), |machines| machines.probe_bmc(&peer, &address))?;
        if protocol == Protocol::Redfish {
            // Replace the answer that selected IPMI.
            self.back();
            self.ask_question(&redfish_question(&self.known(facts), &address))?;
            return Ok(false);
        }
        if protocol == Protocol::Unknown {
            let node = self.known(facts).name(1);
            let text = format!(
                "{address} answers {node} neither by IPMI nor by Redfish. If the address is wrong, go back with Esc."
            );
            self.asker.print(Tone::Warning, &text);
        }
        self.draft = self.draft.with(&vec![(PROBED.to_owned(), "yes".to_owned())])?;
        Ok(true)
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

fn redfish_question(known: &QuestionContext<'_>, address: &str) -> Question {
    let mut values: Values = [("fencing.method", "agent"), ("fencing.agent", redfish::AGENT), (PROBED, "yes")]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .to_vec();
    values.push((format!("{}.ip", block(known, 0)), address.to_owned()));
    let choices =
        vec![Choice::values("Yes", values), Choice::value("No, I'll enable IPMI over LAN first", CHOSEN, "yes")];
    Question::choose("@redfish", PART, format!("{address} speaks Redfish, and no IPMI. Use that?"), choices)
        .because(why(known, "agent"))
}

/// The next question about a node's BMC. `address` and `user` are the names of the keys to set.
pub(super) fn login(known: &QuestionContext<'_>, n: usize, [address, user]: [&str; 2]) -> Option<Question> {
    let (block, name) = (block(known, n), known.name(n));
    let of = |key: &str| format!("{block}.{key}");
    if !known.draft.has(&of(address)) {
        let text = format!("Address of the BMC of {name}");
        return Some(Question::text(of(address), PART, text, None).because(why(known, "<node>.address")));
    }
    if !known.draft.has(&of(user)) {
        let text = format!("User name for the BMC of {name}");
        let default = (n == 1).then(|| known.draft.get(&format!("{}.{user}", self::block(known, 0)))).flatten();
        return Some(Question::text(of(user), PART, text, default).because(why(known, "<node>.user")));
    }
    (!known.draft.has(&of("password"))).then(|| password(known, n, of("password")))
}

/// Asks where to store a BMC's password, then asks for the password.
fn password(known: &QuestionContext<'_>, n: usize, path: String) -> Question {
    let why = why(known, "<node>.password");
    if !known.draft.has(SECRET_STORAGE) {
        let choices = [
            ("in separate files next to the answers file, readable only by you (0600)", "file"),
            ("in environment variables that you set before each run", "env"),
            ("in the answers file, readable only by you (0600)", "clear"),
        ];
        let choices = choices.map(|(label, value)| Choice::value(label, SECRET_STORAGE, value)).to_vec();
        return Question::choose(SECRET_STORAGE, PART, "Where should the passwords be kept?", choices).because(why);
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
    let name = known.name(n);
    let secret = Secret { key: path, file: format!("{name}.password"), variable: format!("BMC{}_PASSWORD", n + 1) };
    secret.question(known, PART, format!("Password for the BMC of {name}"), check).because(why)
}
