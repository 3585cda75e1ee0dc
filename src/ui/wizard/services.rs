//! Questions about alerts, backups and the web page.

use super::Known;
use super::question::{Choice, Kind, Question};
use super::secret::Secret;
use crate::answers::load::value;

const PART: &str = "Alerts and backups";

/// Only a new pair is asked.
pub(super) fn services(known: &Known<'_>) -> Option<Question> {
    known.new.then(|| alerts(known).or_else(|| backup(known)).or_else(|| web(known))).flatten()
}

/// The last choice is the default.
fn choose(note: &'static str, text: &str, choices: [(&str, &str); 3]) -> Question {
    let choices = choices.map(|(label, value)| Choice::value(label, note, value)).to_vec();
    Question::new(note, PART, text, Kind::Choose { default: choices.len() - 1, choices })
}

fn secret(known: &Known<'_>, key: &'static str, text: &str, starts: &'static [&str]) -> Question {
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

fn alerts(known: &Known<'_>) -> Option<Question> {
    let lacks = |key: &str| !known.draft.has(key);
    let Some(way) = known.draft.get("@alerts") else {
        let choices =
            [("by mail", "mail"), ("by a webhook: Slack, Teams, Discord, ntfy...", "webhook"), ("not for now", "none")];
        return Some(
            choose("@alerts", "How do you want to be told of problems?", choices)
                .because(known.step("alerts", "alerts")),
        );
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

fn backup(known: &Known<'_>) -> Option<Question> {
    let draft = known.draft;
    let Some(kind) = draft.get("@backup") else {
        let choices = [
            ("to a server, by SFTP, S3 or REST", "server"),
            ("to a folder that both machines mount", "folder"),
            ("nowhere for now", "none"),
        ];
        return Some(
            choose("@backup", "Where should the VMs be backed up each night?", choices)
                .because(known.step("backups", "backup")),
        );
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

fn web(known: &Known<'_>) -> Option<Question> {
    let choices = vec![
        Choice::value("no, or not for now", "@web", "none"),
        Choice::value("yes, over HTTPS, with logins", "web.port", "443"),
    ];
    let question =
        Question::choose("@web", "Web page", "Should both machines serve a web page for your team?", choices);
    (!known.draft.has("@web") && !known.draft.has("web.port")).then(|| question.because(known.step("web", "web")))
}
