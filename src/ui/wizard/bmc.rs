//! Questions about the BMCs. The first one is asked what it speaks: IPMI gives `method: ipmi`, and Redfish alone the agent for that.

use anyhow::Result;

use super::machines::Protocol;
use super::question::{Choice, Question, Values};
use super::secret::{KEEP, Secret};
use super::{Known, MACHINES, Wizard};
use crate::answers::load::value;
use crate::pair::facts::Facts;
use crate::pair::fencing::redfish;
use crate::ui::report::style::Tone;

/// The user has chosen BMCs, whatever they speak.
pub(super) const CHOSEN: &str = "@bmc";
const PROBED: &str = "@bmc_probed";
pub(super) const PART: &str = "Fencing";

/// Why a key of the section `fencing` is asked for.
pub(super) fn why(known: &Known<'_>, key: &str) -> (String, String) {
    known.step("stonith", &format!("fencing.{key}"))
}

/// The key of a node's block: the node's name, or `node1` or `node2` if the file already uses that.
pub(super) fn block(known: &Known<'_>, n: usize) -> String {
    let plain = format!("fencing.node{}", n + 1);
    if known.draft.has(&plain) { plain } else { format!("fencing.{}", known.name(n)) }
}

/// Until it has been asked, it is taken for one with IPMI.
pub(super) fn first_address(known: &Known<'_>) -> Question {
    let (key, text) = (format!("{}.address", block(known, 0)), format!("Address of the BMC of {}", known.name(0)));
    let id = key.clone();
    let check =
        move |typed: &str| Ok(vec![("fencing.method".to_owned(), "ipmi".to_owned()), (key.clone(), typed.to_owned())]);
    Question::checked(id, PART, text, None, check).because(why(known, "<node>.address"))
}

impl Wizard<'_> {
    /// Asks the first BMC once its address is known, from the node that will use it. `false`: the answers have changed.
    pub(super) fn probe_bmc(&mut self, facts: &[Facts; 2]) -> Result<bool> {
        let address = self.draft.get(&format!("{}.address", block(&self.known(facts), 0)));
        let is_due = self.draft.has(CHOSEN) && !self.draft.has(PROBED);
        let Some((address, peer)) = address.zip(self.reach(MACHINES[1])).filter(|_| is_due) else { return Ok(true) };
        let protocol =
            self.wait(&format!("asking the BMC {address}"), |machines| machines.probe_bmc(&peer, &address))?;
        if let Protocol::Redfish { is_trusted } = protocol {
            // In place of the answer that has chosen IPMI.
            self.back();
            self.put(&redfish_question(&self.known(facts), &address, is_trusted))?;
            return Ok(false);
        }
        if protocol == Protocol::Unknown {
            let node = self.known(facts).name(1);
            let text = format!(
                "{address} answers {node} neither by IPMI nor by Redfish. If the address is wrong, go back with Esc."
            );
            self.asker.say(Tone::Warning, &text);
        }
        self.draft = self.draft.with(&vec![(PROBED.to_owned(), "yes".to_owned())])?;
        Ok(true)
    }
}

fn redfish_question(known: &Known<'_>, address: &str, is_trusted: bool) -> Question {
    let mut values: Values = [("fencing.method", "agent"), ("fencing.agent", redfish::AGENT), (PROBED, "yes")]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .to_vec();
    values.push((format!("{}.ip", block(known, 0)), address.to_owned()));
    let label = if is_trusted {
        "Yes"
    } else {
        values.extend([0, 1].map(|n| (format!("{}.ssl_insecure", block(known, n)), "1".to_owned())));
        "Yes, and accept the BMCs' own certificates unchecked"
    };
    let choices =
        vec![Choice::values(label, values), Choice::value("No, I'll enable IPMI over LAN first", CHOSEN, "yes")];
    let hint =
        "Without a certificate that the nodes trust, whoever can pose as a BMC on that network gets its password.";
    let (usual, more) = why(known, "agent");
    Question::choose("@redfish", PART, format!("{address} speaks Redfish, and no IPMI. Use that?"), choices)
        .because((if is_trusted { usual } else { hint.to_owned() }, more))
}

/// The next question about a node's BMC, whose address and user have these keys.
pub(super) fn login(known: &Known<'_>, n: usize, [address, user]: [&str; 2]) -> Option<Question> {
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

/// Asks for a BMC's password: first where to keep it, then for its value.
fn password(known: &Known<'_>, n: usize, path: String) -> Question {
    let why = why(known, "<node>.password");
    if !known.draft.has(KEEP) {
        let choices = [
            ("in separate files next to the answers file, readable only by you (0600)", "file"),
            ("in environment variables that you set before each run", "env"),
            ("in the answers file, readable only by you (0600)", "clear"),
        ];
        let choices = choices.map(|(label, value)| Choice::value(label, KEEP, value)).to_vec();
        return Question::choose(KEEP, PART, "Where should the passwords be kept?", choices).because(why);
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
