//! The last questions, about the services around the VMs: the web page, and the parts that the features' questions share.

use super::QuestionContext;
use super::question::{Choice, Question, Values};
use super::secret::Secret;
use crate::answers::load::value;

pub(crate) const PART: &str = "Alerts and backups";

/// Whether to ask about the services: the pair is not installed yet, and the answers file was not complete.
pub(crate) fn is_due(known: &QuestionContext<'_>) -> bool {
    known.new || known.is_half_written && known.installed.is_none()
}

/// Asks for the main value of a section that the answers lack, or for `none`. There is no default, so the user has to
/// opt out explicitly. The note `@SECTION` gets the typed text.
pub(crate) fn value_or_none(
    known: &QuestionContext<'_>,
    section: &str,
    text: &str,
    check: impl Fn(&str) -> Result<Values, String> + Send + Sync + 'static,
) -> Option<Question> {
    let note = format!("@{section}");
    let id = note.clone();
    let check = move |typed: &str| {
        if typed.eq_ignore_ascii_case("none") {
            return Ok(vec![(note.clone(), "none".to_owned())]);
        }
        Ok([check(typed)?, vec![(note.clone(), typed.to_owned())]].concat())
    };
    (!known.draft.has(section)).then(|| Question::checked(id, PART, text, None, check))
}

/// Asks for a secret of the step `step`. If `starts` is not empty, the secret has to begin with one of its items.
pub(crate) fn secret(
    known: &QuestionContext<'_>,
    step: &str,
    key: &'static str,
    text: &str,
    starts: &'static [&str],
) -> Question {
    let check = move |typed: &str| {
        value::line(typed).map_err(|why| format!("It {why}"))?;
        if !starts.is_empty() && !starts.iter().any(|start| typed.starts_with(start)) {
            return Err(format!("It has to begin with {}.", starts.join(" or ")));
        }
        Ok(())
    };
    let secret =
        Secret { key: key.to_owned(), file: key.replace('_', "-"), variable: key.replace('.', "_").to_uppercase() };
    secret.question(known, PART, text.to_owned(), check).because(known.step(step, key))
}

pub(super) fn web(known: &QuestionContext<'_>) -> Option<Question> {
    let choices = vec![
        Choice::value("yes, over HTTPS, with logins", "web.port", "443"),
        Choice::value("no, or not for now", "@web", "none"),
    ];
    let question =
        Question::choose("@web", "Web page", "Should both machines serve a web page for your team?", choices)
            .proposed("Web page");
    (known.new && !known.draft.has("@web") && !known.draft.has("web.port"))
        .then(|| question.because(known.step("web", "web")))
}
