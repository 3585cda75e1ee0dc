//! Sends an alert from the local machine, with curl or sendmail. URLs are passed to curl on its standard input, never
//! as arguments.

use std::fmt::Write as _;
use std::time::Duration;

use serde::Serialize;

use super::message::Message;
use crate::answers::{Alerts, Secret};
use crate::node::local::Local;
use crate::node::{Cmd, Transport as _};
use crate::ui::report::words::sanitize;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Channel {
    Mail,
    Webhook,
}

impl Channel {
    /// Returns the channels that are configured in the answers.
    pub(super) fn all(alerts: &Alerts) -> Vec<Self> {
        [alerts.mail.as_ref().map(|_| Self::Mail), alerts.webhook.as_ref().map(|_| Self::Webhook)]
            .into_iter()
            .flatten()
            .collect()
    }

    pub(super) fn send(self, alerts: &Alerts, message: &Message) -> Result<(), String> {
        let recipients: Vec<&str> = alerts.mail.iter().flat_map(|all| all.split(", ")).collect();
        let sender = alerts.from.as_deref().or(recipients.first().copied()).unwrap_or_default();
        let cmd = match (self, &alerts.mail, &alerts.smtp, &alerts.webhook) {
            (Self::Mail, Some(to), None, _) => Cmd::write_sh(
                r#"PATH=$PATH:/usr/sbin; from=$1; shift; exec sendmail -i ${from:+-f "$from"} "$@""#,
                [alerts.from.as_deref().unwrap_or_default()].into_iter().chain(recipients),
            )
            .stdin(mail(sender, to, message)),
            (Self::Mail, Some(to), Some(url), _) => {
                let mut options = config(&[("url", &with_encoded_login(url.reveal())), ("mail-from", sender)]);
                options.extend(recipients.iter().map(|recipient| config(&[("mail-rcpt", recipient)])));
                // A mailbox that no longer exists must not keep the alert from the other recipients.
                options.push_str(if recipients.len() > 1 { "mail-rcpt-allowfails\n" } else { "" });
                // A password must not travel in clear text.
                let tls = if url.reveal().contains('@') { "ssl-reqd\n" } else { "" };
                let is_plain = tls.is_empty() && url.reveal().to_ascii_lowercase().starts_with("smtp:");
                Cmd::write_sh(include_str!("smtp.sh"), [mail(sender, to, message), is_plain.to_string()])
                    .stdin(format!("{options}{tls}"))
            }
            (Self::Webhook, _, _, Some(url)) => {
                let (headers, body) = super::chat::request(alerts.format, url.reveal(), message);
                let mut options = vec![("url", url.reveal()), ("data-raw", &body)];
                options.extend(headers.iter().map(|header| ("header", header.as_str())));
                return request(&options).map_err(|why| format!("webhook: {why}"));
            }
            _ => return Ok(()),
        };
        run(cmd).map(drop).map_err(|why| format!("mail: {why}"))
    }
}

pub(super) fn heartbeat(url: &Secret) -> Result<(), String> {
    request(&[("url", url.reveal())]).map_err(|why| format!("heartbeat: {why}"))
}

/// Sends an HTTP request. Only a 2xx status is a success. A redirect is not followed: that would turn the POST into a
/// GET, or send the message to a login page or another host. The redirect's target is not shown, since it usually
/// contains the secret.
fn request(options: &[(&str, &str)]) -> Result<(), String> {
    let words = "curl --disable --silent --show-error --fail --globoff --max-time 20 --output /dev/null --write-out %{http_code} --config -";
    let status = run(Cmd::write(words.split(' ')).stdin(config(options)))?;
    match status.parse::<u16>() {
        Ok(200..300) => Ok(()),
        Ok(300..400) => Err(format!(
            "the server answers with a redirect (HTTP {status}), so nothing was delivered; put the URL that it has moved to into the answers \
             (often https:// for http://), and run hapair install"
        )),
        _ => Err(format!(
            "the server answers with HTTP {status}, so nothing was delivered; check the URL in the answers"
        )),
    }
}

/// Formats options as lines for `curl --config`.
fn config(options: &[(&str, &str)]) -> String {
    options.iter().fold(String::new(), |mut text, (name, value)| {
        let _ = writeln!(
            text,
            "{name} = \"{}\"",
            value.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n").replace('\r', r"\r")
        );
        text
    })
}

/// Percent-encodes the login in a URL. Everything before the last `@` is the login, whatever characters it contains.
/// Existing escapes are left unchanged.
fn with_encoded_login(url: &str) -> String {
    let parts = url.split_once("://").and_then(|(scheme, rest)| Some((scheme, rest.rsplit_once('@')?)));
    let Some((scheme, (login, server))) = parts else { return url.to_owned() };
    // `;AUTH=` is curl's syntax for choosing an authentication mechanism.
    let options = login.to_ascii_uppercase().find(";AUTH=");
    let end_of_options = options.map(|at| login[at..].find(':').map_or(login.len(), |length| at + length));
    let encode = |(at, byte): (usize, u8)| {
        let is_escape =
            byte == b'%' && login.get(at + 1..at + 3).is_some_and(|it| it.bytes().all(|b| b.is_ascii_hexdigit()));
        let is_syntax = Some(at) == login.find(':') || (options..end_of_options).contains(&Some(at));
        if byte.is_ascii_alphanumeric() || is_escape || is_syntax {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    format!("{scheme}://{}@{server}", login.bytes().enumerate().map(encode).collect::<String>())
}

fn mail(sender: &str, to: &str, message: &Message) -> String {
    let subject = message.header();
    let id = format!(
        "{}.{}@{}",
        jiff::Timestamp::now().as_nanosecond(),
        message.from,
        sender.rsplit('@').next().unwrap_or_default()
    );
    let date = jiff::fmt::rfc2822::to_string(&jiff::Zoned::now()).unwrap_or_default();
    format!(
        "From: \"hapair on {}\" <{sender}>\nTo: {to}\nDate: {date}\nMessage-ID: <{id}>\nSubject: {subject}\nAuto-Submitted: auto-generated\nMIME-Version: 1.0\n\
         Content-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: 8bit\n\n{}\n",
        message.from,
        sanitize(&message.text)
    )
}

/// Runs a command locally and returns its output.
fn run(cmd: Cmd) -> Result<String, String> {
    let output =
        Local::new().exec(&cmd.secret(true).timeout(Duration::from_secs(60))).map_err(|lost| lost.to_string())?;
    match output.code {
        0 => Ok(output.line()),
        127 => Err(format!("{}; for mail, install dma or set alerts.smtp", output.errors().trim())),
        code => Err(output.errors().lines().last().map_or_else(|| format!("exit code {code}"), str::to_owned)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_may_have_any_character() {
        for (login, expected) in [
            ("me@h:a/b", "me%40h:a%2Fb"),
            ("me:#?;:ä", "me:%23%3F%3B%3A%C3%A4"),
            ("me%40h:100%", "me%40h:100%25"),
            ("me;AUTH=CRAM-MD5:a-b", "me;AUTH=CRAM-MD5:a%2Db"),
        ] {
            assert_eq!(with_encoded_login(&format!("smtp://{login}@h:587")), format!("smtp://{expected}@h:587"));
        }
    }
}
