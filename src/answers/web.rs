//! The section `web`: the web interface that both nodes serve.

use std::net::Ipv4Addr;

use serde::Serialize;

use super::load::read::{Reader, Section};
use super::load::{net, value};

/// The network and TLS settings of the web interface.
#[derive(Debug, Clone, Serialize)]
pub struct Web {
    /// The HTTPS port, on all IPv4 addresses.
    pub port: u16,
    /// The path of the certificate on each node; with `None` each node generates its own.
    pub certificate: Option<String>,
    /// The path of the certificate's private key.
    pub key: Option<String>,
    /// Reverse proxies, whose `X-Forwarded-For` names the client.
    pub proxies: Vec<Ipv4Addr>,
}

impl Reader<'_> {
    /// Reads `web`. Returns `None` if the section is absent or invalid.
    pub(super) fn web(&mut self, file: &Section<'_>) -> Option<Web> {
        file.entry("web")?;
        let section = self.section(file, "web");
        if self.legacy {
            self.problem(file.place("web"), "web", "needs systemd, which ubuntu-7.10 lacks; delete it");
        }
        let is_own = section.has("certificate") || section.has("key");
        let [certificate, key] = ["certificate", "key"]
            .map(|key| Some(is_own.then(|| self.read_required(&section, key, value::config))??.value));
        let proxies = self.texts(&section, "proxies", proxy).into_iter().map(|got| got.value).collect();
        Some(Web { port: self.take(&section, "port", net::port)?, certificate, key, proxies })
    }
}

/// A proxy may also run on the node itself.
fn proxy(text: &str) -> Result<Ipv4Addr, String> {
    text.parse().ok().filter(Ipv4Addr::is_loopback).map_or_else(|| net::server(text), Ok)
}
