//! The section `web`: the page that both nodes serve.

use anyhow::Result;
use serde::Serialize;

use super::load::read::{Reader, Section};
use super::load::{net, value};
use super::written::File;

/// How it is reached.
#[derive(Debug, Clone, Serialize)]
pub struct Web {
    /// For HTTPS, on all IPv4 addresses.
    pub port: u16,
    /// Its path on each node; `None`: each node makes its own.
    pub certificate: Option<String>,
    /// The path of its key.
    pub key: Option<String>,
}

impl Reader<'_> {
    /// `None` if there is no such section, or it has a problem.
    pub(super) fn web(&mut self, file: &Section<'_>) -> Option<Web> {
        file.entry("web")?;
        let section = self.section(file, "web");
        if self.legacy {
            self.problem(file.place("web"), "web", "needs systemd, which ubuntu-7.10 lacks; delete it");
        }
        let is_own = section.has("certificate") || section.has("key");
        let [certificate, key] =
            ["certificate", "key"].map(|key| Some(is_own.then(|| self.needed(&section, key, value::config))??.value));
        Some(Web { port: self.take(&section, "port", net::port)?, certificate, key })
    }
}

impl Web {
    pub(super) fn write(&self, file: &mut File) -> Result<()> {
        file.set("web.port", &self.port.to_string())?;
        file.optional("web.certificate", self.certificate.as_deref())?;
        file.optional("web.key", self.key.as_deref())
    }
}
