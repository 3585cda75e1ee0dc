//! The section `witness`: a third machine whose vote decides which node keeps running.

use anyhow::Result;
use serde::Serialize;

use crate::answers::load::net;
use crate::answers::load::read::{Reader, Section};
use crate::answers::written::File;
use crate::answers::{Answers, Connection, FencingMethod, Layout};

/// The machine that runs corosync-qnetd.
#[derive(Debug, Clone, Serialize)]
pub struct Witness {
    /// How hapair logs in to the witness.
    pub ssh: Connection,
    /// The `SHA256:...` fingerprint of the witness's SSH host key.
    pub host_key: Option<String>,
    /// The address at which the nodes reach the witness.
    pub address: String,
}

impl Reader<'_> {
    /// Reads `witness`. Returns `None` if the section is absent or invalid.
    pub(crate) fn witness(&mut self, file: &Section<'_>) -> Option<Witness> {
        file.entry("witness")?;
        let section = self.section(file, "witness");
        let ssh = self.read_required(&section, "ssh", net::reach).map(|got| got.value);
        let host_key = self.take(&section, "host_key", net::host_key);
        let address = match &ssh {
            Some(Connection::Ssh { host, .. }) if !section.has("address") => Some(host.clone()),
            Some(Connection::Local) => self.read_required(&section, "address", net::host).map(|got| got.value),
            _ => self.take(&section, "address", net::host),
        };
        Some(Witness { ssh: ssh?, host_key, address: address? })
    }
}

impl Witness {
    pub(crate) fn write(&self, file: &mut File) -> Result<()> {
        file.set("witness.ssh", self.ssh.to_string())?;
        file.set("witness.host_key", &self.host_key)?;
        file.set("witness.address", &self.address)
    }
}

/// The message for a missing witness. This is the only conflict that one more answer resolves, so the wizard asks for
/// the witness.
pub(crate) const WITNESS_REQUIRED: &str = "a watchdog without a shared disk needs `witness`: a node resets itself when it has lost quorum, and of two \
                                 nodes both would; add a witness, or choose another method";

/// Finds invalid combinations with `witness` or a watchdog. Returns the key path and message of each. `has_section`
/// means that the file has a section `witness`, valid or not.
pub(crate) fn conflicts(answers: &Answers, has_section: bool) -> Vec<(String, String)> {
    let mut found = Vec::new();
    let mut refuse = |path: &str, message: String| found.push((path.to_owned(), message));
    let method = &answers.fencing.method;
    let watchdog = match method {
        FencingMethod::Levels { methods } => format!("fencing.levels[{}].method", methods.len().saturating_sub(1)),
        _ => "fencing.method".to_owned(),
    };
    if answers.storage.layout != Layout::DrbdPerVm && has_section {
        let instead = "set `storage.layout: drbd-per-vm` for a new pair, or delete this";
        refuse(
            "witness",
            format!("with OCFS2 a node never starts without its peer, whatever a witness says; {instead}"),
        );
    }
    if method.watchdog().is_some() && !has_section {
        refuse(&watchdog, WITNESS_REQUIRED.to_owned());
    }
    let has_own_timeout = |level: &FencingMethod| matches!(level, FencingMethod::Agent { nodes, .. } if nodes.iter().flatten().any(|(name, _)| name == "pcmk_reboot_timeout"));
    if method.watchdog().is_some() && method.individual_methods().iter().any(has_own_timeout) {
        let why = "the wait for the watchdog has to fit into the timeouts of the levels before it, so hapair sets them; delete \
                   `pcmk_reboot_timeout`";
        refuse(&watchdog, why.to_owned());
    }
    let Some(witness) = &answers.witness else { return found };
    for node in &answers.nodes {
        let addresses = [Some(node.address), node.second_address].into_iter().flatten().map(|it| it.to_string());
        let has_address = addresses.chain([node.name.clone()]).any(|it| it.eq_ignore_ascii_case(&witness.address));
        let has_login = match (&node.ssh, &witness.ssh) {
            (Connection::Ssh { host: a, port: x, .. }, Connection::Ssh { host: b, port: y, .. }) => {
                a.eq_ignore_ascii_case(b) && x == y
            }
            (own, other) => own == other,
        };
        if has_address || has_login {
            let why = format!("this is {}, and a witness must outlive either node; use a third machine", node.name);
            refuse(if has_login { "witness.ssh" } else { "witness.address" }, why);
        }
    }
    found
}
