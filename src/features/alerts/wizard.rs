//! The wizard's questions about alerts.

use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::Question;
use crate::ui::wizard::services::{PART, choose, is_due, secret};

pub(super) fn question(known: &QuestionContext<'_>) -> Option<Question> {
    if !is_due(known) {
        return None;
    }
    let lacks = |key: &str| !known.draft.has(key);
    let Some(way) = known.draft.get("@alerts") else {
        let choices = [
            ("by mail", "mail"),
            ("by a webhook: Slack, Teams, Discord, ntfy...", "webhook"),
            ("no alerts: nobody is told of a failed disk or machine", "none"),
        ];
        let question = choose(known, "@alerts", "How do you want to be told of problems?", choices)?;
        return Some(question.because(known.step("alerts", "alerts")));
    };
    match way.as_str() {
        "mail" if lacks("alerts.mail") => Some(
            Question::text("alerts.mail", PART, "Your mail address", None).because(known.step("alerts", "alerts.mail")),
        ),
        "mail" if lacks("alerts.smtp") => Some(secret(
            known,
            "alerts",
            "alerts.smtp",
            "The mail server (smtp://HOST, or smtps://USER:PASSWORD@HOST)",
            &["smtp://", "smtps://"],
        )),
        "webhook" if lacks("alerts.webhook") => {
            Some(secret(known, "alerts", "alerts.webhook", "The webhook's URL", &["https://", "http://"]))
        }
        _ => None,
    }
}
