//! The section `alerts`: who is notified when the pair is not healthy.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::answers::Secret;
use crate::answers::load::read::{Reader, Section};
use crate::answers::load::{form, net};
use crate::answers::written::File;

/// Where alerts are sent. URLs often contain a token or a password, so all URLs are treated as secrets.
#[derive(Debug, Clone, Serialize)]
pub struct Alerts {
    /// The recipients of mails, separated by a comma and a space.
    pub mail: Option<String>,
    /// The sender of mails; `None` uses the first recipient's address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The mail server; `None`: the nodes' own `sendmail`.
    pub smtp: Option<Secret>,
    /// The URL that each alert is posted to.
    pub webhook: Option<Secret>,
    /// The payload format for `webhook`.
    #[serde(skip_serializing_if = "WebhookFormat::is_default")]
    pub format: WebhookFormat,
    /// A URL that is fetched after each health check.
    pub heartbeat: Option<Secret>,
    /// How often the two copies of each mirror are compared.
    pub verify: Verify,
}

/// The payload format of a webhook.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum WebhookFormat {
    /// Chosen by the host name in the URL.
    Auto,
    /// hapair's own JSON object.
    Json,
    /// A Slack incoming webhook.
    Slack,
    /// An Adaptive Card, for a workflow of Microsoft Teams.
    Teams,
    Discord,
    /// An ntfy topic.
    Ntfy,
    /// A Google Chat space.
    #[serde(rename = "google-chat")]
    GoogleChat,
}

impl WebhookFormat {
    #[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
    fn is_default(&self) -> bool {
        *self == Self::Auto
    }
}

/// How often both copies of each mirror are compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verify {
    Monthly,
    Never,
}

impl Reader<'_> {
    /// Reads `alerts`. Returns `None` if the section is absent or invalid.
    pub(crate) fn alerts(&mut self, file: &Section<'_>) -> Option<Alerts> {
        file.entry("alerts")?;
        let section = self.section(file, "alerts");
        let mut refuse = |key: &str, message: &str| self.problem(section.place(key), section.path_of(key), message);
        if let Some(key) = ["smtp", "from"].into_iter().find(|key| section.has(key) && !section.has("mail")) {
            refuse(key, "needs a recipient; add `mail`");
        } else if !section.broken && !["mail", "webhook", "heartbeat"].iter().any(|key| section.has(key)) {
            refuse("mail", "nobody would be told; give `mail`, `webhook` or `heartbeat`, or delete `alerts`");
        }
        if self.legacy {
            self.problem(file.place("alerts"), "alerts", "alerts need systemd, which ubuntu-7.10 lacks; delete them");
        }
        let format = self.one_of(&section, "format", &form::WEBHOOK_FORMAT);
        Some(Alerts {
            mail: self.take(&section, "mail", net::mail_addresses).map(|all| all.join(", ")),
            from: self.take(&section, "from", net::mail_address),
            smtp: self.url(&section, "smtp", "smtp"),
            webhook: self.url(&section, "webhook", "http"),
            heartbeat: self.url(&section, "heartbeat", "http"),
            verify: self.one_of(&section, "verify", &form::VERIFY)?,
            format: format?,
        })
    }

    fn url(&mut self, section: &Section<'_>, key: &str, scheme: &str) -> Option<Secret> {
        let (entry, path) = (section.entry(key)?, section.path_of(key));
        let url = self.secret(entry, &path)?;
        // An unresolved `env:` or `file:` reference passes here, and is validated once it is resolved.
        let starts = [format!("{scheme}://"), format!("{scheme}s://"), "env:".to_owned(), "file:".to_owned()];
        let text = url.reveal();
        if !starts.iter().any(|start| text.starts_with(start)) || (text.contains("://") && text.contains(' ')) {
            self.problem(
                entry.value.at,
                path,
                format!("is not a URL; it begins with {scheme}:// or {scheme}s://, and has no spaces"),
            );
        }
        Some(url)
    }
}

impl Alerts {
    pub(crate) fn write(&self, file: &mut File) -> Result<()> {
        file.set("alerts.mail", &self.mail)?;
        file.set("alerts.from", &self.from)?;
        file.set("alerts.format", (!self.format.is_default()).then_some(self.format))?;
        for (key, url) in [("smtp", &self.smtp), ("webhook", &self.webhook), ("heartbeat", &self.heartbeat)] {
            file.set(&format!("alerts.{key}"), url.as_ref().map(Secret::reveal))?;
        }
        file.set("alerts.verify", self.verify)
    }

    /// Each URL, with a description.
    pub(crate) fn secrets(&mut self) -> Vec<(String, &mut Secret)> {
        let urls = [("smtp", &mut self.smtp), ("webhook", &mut self.webhook), ("heartbeat", &mut self.heartbeat)];
        urls.into_iter().filter_map(|(key, url)| Some((format!("the URL of alerts.{key}"), url.as_mut()?))).collect()
    }
}
