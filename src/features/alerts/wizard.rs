//! The wizard's questions about alerts.

use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::Question;
use crate::ui::wizard::services::{is_due, secret, value_or_none};

pub(super) fn question(known: &QuestionContext<'_>) -> Option<Question> {
    if !is_due(known) {
        return None;
    }
    let lacks = |key: &str| !known.draft.has(key);
    let Some(way) = known.draft.get("@alerts") else {
        let check = |typed: &str| match typed {
            "webhook" => Ok(Vec::new()),
            _ if typed.contains("://") => {
                Err("A webhook's URL is a secret: type the word webhook, and the URL at the next question.".to_owned())
            }
            _ => Ok(vec![("alerts.mail".to_owned(), typed.to_owned())]),
        };
        let text = "Where should alerts go? A mail address, `webhook` (Slack, Teams, ntfy...), or `none`";
        let question = value_or_none(known, "alerts", text, check)?;
        return Some(question.because(known.step("alerts", "alerts")));
    };
    match way.as_str() {
        _ if !lacks("alerts.mail") && lacks("alerts.smtp") => Some(secret(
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
