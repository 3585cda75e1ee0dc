//! The wizard's questions about the witness, which the method `watchdog` needs.

use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::bmc::PART;
use crate::ui::wizard::question::Question;

pub(super) fn question(known: &QuestionContext<'_>) -> Option<Question> {
    let method = known.draft.get("fencing.method")?.to_ascii_lowercase();
    if known.draft.machines() != 2 || !["watchdog", "levels"].contains(&method.as_str()) || !known.draft.has_watchdog()
    {
        return None;
    }
    let (key, text) = match known.draft.get("witness.ssh") {
        None => ("witness.ssh", "Login to the witness (user@host[:port], or `local` for this machine)"),
        Some(login) if login.eq_ignore_ascii_case("local") && !known.draft.has("witness.address") => {
            ("witness.address", "Address at which the two nodes reach this machine")
        }
        Some(_) => return None,
    };
    Some(Question::text(key, PART, text, None).because(known.step("witness", key)))
}
