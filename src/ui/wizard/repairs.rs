//! Questions about what hapair may repair on the machines.

use super::QuestionContext;
use super::question::{Choice, Question};
use crate::answers::Fix;

/// For a new pair: proposes the first of `fixes` that a machine needs and that has not been decided yet. The review's
/// "Install" is the consent.
pub(super) fn offer(known: &QuestionContext<'_>, fixes: &[Fix]) -> Option<Question> {
    fixes.iter().filter(|_| known.new).find_map(|fix| question(known, *fix))
}

/// Offers to load the watchdog driver, if the fencing method needs a watchdog.
pub(super) fn watchdog(known: &QuestionContext<'_>) -> Option<Question> {
    let is_needed = known.draft.has_watchdog() || known.draft.get("fencing.method").as_deref() == Some("sbd");
    offer(known, &[Fix::Watchdog]).filter(|_| is_needed)
}

fn question(known: &QuestionContext<'_>, fix: Fix) -> Option<Question> {
    let note = format!("@fix:{}", fix.name());
    let names: Vec<String> =
        (0..known.draft.machines()).filter(|n| known.facts[*n].setup.needs(fix)).map(|n| known.name(n)).collect();
    if names.is_empty() || known.draft.has(&note) {
        return None;
    }
    let (title, text, hint) = match fix {
        Fix::Sources => (
            "Repair package sources",
            "Replace the installer's DVD by Debian's package sources",
            "apt can't read that DVD any more, so no package could be installed.",
        ),
        Fix::Clock => (
            "Synchronize the clock",
            "Set up time synchronization",
            "Without it the clocks drift apart, and so do the logs and the backups.",
        ),
        Fix::Sleep => (
            "Disable suspend",
            "Disable suspend and hibernation",
            "A machine that suspends stops its VMs, and gets switched off.",
        ),
        Fix::Watchdog => (
            "Load watchdog driver",
            "Load the watchdog's driver",
            "The hardware has a watchdog, but the kernel has not loaded a driver for it.",
        ),
    };
    let yes =
        vec![(format!("fix[{}]", known.draft.count("fix")), fix.name().to_owned()), (note.clone(), "yes".to_owned())];
    let names = names.join(" and ");
    let choices = vec![
        Choice::values(format!("Yes, on {names}"), yes),
        Choice::value("No, I'll see to that myself", &note, "no"),
    ];
    let question = Question::choose(note, "Repairs", format!("{text} on {names}?"), choices).proposed(title);
    Some(question.because((hint.to_owned(), known.step("prepare", "fix").1)))
}
