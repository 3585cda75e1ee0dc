//! Sends an alert from the machine that this runs on, with curl or sendmail. URLs reach curl on its standard input, never as arguments.

use std::fmt::Write as _;
use std::time::Duration;

use serde::Serialize;

use super::message::Message;
use crate::answers::{Alerts, Secret};
use crate::node::local::Local;
use crate::node::{Cmd, Transport as _};
use crate::ui::report::words::harmless;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Channel {
    Mail,
    Webhook,
}

impl Channel {
    /// Those that the answers have.
    pub(super) fn all(alerts: &Alerts) -> Vec<Self> {
        [alerts.mail.as_ref().map(|_| Self::Mail), alerts.webhook.as_ref().map(|_| Self::Webhook)]
            .into_iter()
            .flatten()
            .collect()
    }

    pub(super) fn send(self, alerts: &Alerts, message: &Message) -> Result<(), String> {
        let sender = alerts.from.as_ref().or(alerts.mail.as_ref()).map_or("", String::as_str);
        let cmd = match (self, &alerts.mail, &alerts.smtp, &alerts.webhook) {
            (Self::Mail, Some(to), None, _) => Cmd::write_sh(
                r#"PATH=$PATH:/usr/sbin; exec sendmail -i ${2:+-f "$2"} "$1""#,
                [to].into_iter().chain(&alerts.from),
            )
            .stdin(mail(sender, to, message)),
            (Self::Mail, Some(to), Some(url), _) => {
                let options =
                    config(&[("url", &with_encoded_login(url.reveal())), ("mail-from", sender), ("mail-rcpt", to)]);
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

/// Only a status of 2xx counts. A redirect is not followed: that would turn the POST into a GET, or take the message to a login page or
/// another host. Its target is not shown, since it usually repeats the secret.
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

/// Lines for `curl --config`.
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

/// A login is often a mail address, and curl takes only one `@` in a URL.
fn with_encoded_login(url: &str) -> String {
    url.rsplit_once('@')
        .map_or_else(|| url.to_owned(), |(login, server)| format!("{}@{server}", login.replace('@', "%40")))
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
        harmless(&message.text)
    )
}

/// Returns what it has printed.
fn run(cmd: Cmd) -> Result<String, String> {
    let output =
        Local::new().exec(&cmd.secret(true).timeout(Duration::from_secs(60))).map_err(|lost| lost.to_string())?;
    match output.code {
        0 => Ok(output.line()),
        127 => Err(format!("{}; for mail, install dma or set alerts.smtp", output.errors().trim())),
        code => Err(output.errors().lines().last().map_or_else(|| format!("exit code {code}"), str::to_owned)),
    }
}
