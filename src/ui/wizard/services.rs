//! Questions about alerts, backups and the web page.

use super::QuestionContext;
use super::question::{Choice, Question};
use super::secret::Secret;
use crate::answers::load::value;

const PART: &str = "Alerts and backups";

/// Asks about alerts and backups for a pair that is not installed yet, unless the answers file was complete.
pub(super) fn services(known: &QuestionContext<'_>) -> Option<Question> {
    let is_due = known.new || known.is_half_written && known.installed.is_none();
    is_due.then(|| alerts(known).or_else(|| backup(known)).or_else(|| web(known).filter(|_| known.new))).flatten()
}

/// Asks about a section that the answers lack. The first choice is the default, so the user has to opt out explicitly.
fn choose(known: &QuestionContext<'_>, note: &'static str, text: &str, choices: [(&str, &str); 3]) -> Option<Question> {
    let choices = choices.map(|(label, value)| Choice::value(label, note, value)).to_vec();
    (!known.draft.has(note.trim_start_matches('@'))).then(|| Question::choose(note, PART, text, choices))
}

fn secret(known: &QuestionContext<'_>, key: &'static str, text: &str, starts: &'static [&str]) -> Question {
    let check = move |typed: &str| {
        value::line(typed).map_err(|why| format!("It {why}"))?;
        if !starts.is_empty() && !starts.iter().any(|start| typed.starts_with(start)) {
            return Err(format!("It has to begin with {}.", starts.join(" or ")));
        }
        Ok(())
    };
    let secret =
        Secret { key: key.to_owned(), file: key.replace('_', "-"), variable: key.replace('.', "_").to_uppercase() };
    let step = if key.starts_with("alerts") { "alerts" } else { "backups" };
    secret.question(known, PART, text.to_owned(), check).because(known.step(step, key))
}

fn alerts(known: &QuestionContext<'_>) -> Option<Question> {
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
            "alerts.smtp",
            "The mail server (smtp://HOST, or smtps://USER:PASSWORD@HOST)",
            &["smtp://", "smtps://"],
        )),
        "webhook" if lacks("alerts.webhook") => {
            Some(secret(known, "alerts.webhook", "The webhook's URL", &["https://", "http://"]))
        }
        _ => None,
    }
}

fn backup(known: &QuestionContext<'_>) -> Option<Question> {
    let draft = known.draft;
    let Some(kind) = draft.get("@backup") else {
        let choices = [
            ("to a server, by SFTP, S3 or REST", "server"),
            ("to a folder that both machines mount", "folder"),
            ("no backups: what is deleted or damaged is lost", "none"),
        ];
        let question = choose(known, "@backup", "Where should the VMs be backed up each night?", choices)?;
        return Some(question.because(known.step("backups", "backup")));
    };
    let text = |key: &str, text: &str| Question::text(key, PART, text, None).because(known.step("backups", key));
    let Some(place) = draft.get("backup.repository") else {
        return match kind.as_str() {
            "server" => {
                Some(text("backup.repository", "The repository (sftp:USER@HOST:/folder, s3:URL/BUCKET or rest:URL)"))
            }
            "folder" => Some(text("backup.repository", "Path of that folder")),
            _ => None,
        };
    };
    let keys: &[(&str, &str)] = match place.split(':').next()? {
        "sftp" if !draft.has("backup.host_key") => {
            return Some(text(
                "backup.host_key",
                "Fingerprint of that server (there: ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub)",
            ));
        }
        "s3" => &[("backup.access_key", "The access key"), ("backup.secret_key", "The secret key")],
        "rest" => &[("backup.login", "USER:PASSWORD for that server")],
        _ => &[],
    };
    let password = ("backup.password", "A password to encrypt the backups with");
    let (key, text) = keys.iter().chain([&password]).find(|(key, _)| !draft.has(key))?;
    Some(secret(known, key, text, &[]))
}

fn web(known: &QuestionContext<'_>) -> Option<Question> {
    let choices = vec![
        Choice::value("no, or not for now", "@web", "none"),
        Choice::value("yes, over HTTPS, with logins", "web.port", "443"),
    ];
    let question =
        Question::choose("@web", "Web page", "Should both machines serve a web page for your team?", choices);
    (!known.draft.has("@web") && !known.draft.has("web.port")).then(|| question.because(known.step("web", "web")))
}
