//! The section `encryption`: how the nodes unlock their pools.

use std::net::Ipv4Addr;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::fields::{UNLOCK, WITNESS, host, tang, thumbprint};
use crate::answers::load::net;
use crate::answers::load::read::{Reader, Section};
use crate::answers::written::File;
use crate::answers::{Answers, Connection, Layout, StaticAddress};
use crate::node::At;

/// Tang's port on the witness. Debian's default, 80, may belong to a web server.
pub(super) const WITNESS_PORT: u16 = 7500;
/// The SSH port of a node whose system disk is locked. Its host key differs from the node's own, because anybody can read /boot.
pub(super) const UNLOCK_PORT: u16 = 2222;

/// What a node needs to unseal its disk key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Unlock {
    /// The node's TPM: protects a disk that leaves the server, but not a stolen server
    Tpm,
    /// A Tang server: protects a disk or a server that leaves your network
    Tang,
    /// The TPM and a Tang server: also protects a disk that is read elsewhere in your network
    Both,
}

impl Unlock {
    pub fn uses_tpm(self) -> bool {
        self != Self::Tang
    }
}

#[derive(Debug, Clone, Serialize)]
pub struct Encryption {
    pub unlock: Unlock,
    /// `witness` or a URL; `None` with `unlock: tpm`.
    pub tang: Option<String>,
    pub tang_thumbprint: Option<String>,
}

impl Reader<'_> {
    /// Reads `encryption`. Returns `None` if the section is absent or invalid.
    pub(crate) fn encryption(&mut self, file: &Section<'_>, layout: Option<Layout>) -> Option<Encryption> {
        file.entry("encryption")?;
        if layout == Some(Layout::Ocfs2) {
            let why = "hapair encrypts pools, and a pair with `layout: ocfs2` has none; use `drbd-per-vm` for a new pair, or delete this";
            self.problem(file.place("encryption"), "encryption", why);
        }
        let section = self.section(file, "encryption");
        self.required(&section, "unlock")?;
        let unlock: Unlock = self.one_of(&section, "unlock", &UNLOCK)?;
        if unlock == Unlock::Tpm {
            self.exclude(
                &section,
                "unlock: tpm",
                &["tang", "tang_thumbprint"],
                "; delete this line, or write `unlock: both`",
            );
            return Some(Encryption { unlock, tang: None, tang_thumbprint: None });
        }
        let got = self.read_required(&section, "tang", tang)?;
        let is_node = |host: &str| {
            let names = self.names.iter().flatten().cloned().chain(self.addresses.iter().map(ToString::to_string));
            host.starts_with("127.") || names.chain(["localhost".to_owned()]).any(|own| own.eq_ignore_ascii_case(host))
        };
        if host(&got.value).is_some_and(is_node) {
            self.refuse(
                &got,
                "is on the pair itself, so a thief would get the key together with the disks; use a third machine",
            );
        } else if got.value == WITNESS && !file.has("witness") {
            self.refuse(
                &got,
                "the pair has no witness; add one with `hapair witness add`, or name another Tang server",
            );
        }
        Some(Encryption {
            unlock,
            tang: Some(got.value),
            tang_thumbprint: self.take(&section, "tang_thumbprint", thumbprint),
        })
    }
}

impl Encryption {
    pub(crate) fn write(&self, file: &mut File) -> Result<()> {
        file.set("encryption", self)
    }

    pub fn uses_witness(&self) -> bool {
        self.tang.as_deref() == Some(WITNESS)
    }

    /// What unlocks a node: `its TPM and Tang on the witness`.
    pub fn describe(&self) -> String {
        let tang = self
            .tang
            .as_ref()
            .map(|url| if self.uses_witness() { "Tang on the witness".to_owned() } else { format!("Tang at {url}") });
        self.unlock.uses_tpm().then(|| "its TPM".to_owned()).into_iter().chain(tang).collect::<Vec<_>>().join(" and ")
    }
}

/// The URL of the Tang server; empty if the nodes use none.
pub(super) fn tang_url(answers: &Answers) -> String {
    match (answers.encryption.as_ref().and_then(|it| it.tang.as_deref()), &answers.witness) {
        (Some(WITNESS), Some(witness)) => format!("http://{}:{WITNESS_PORT}", witness.address),
        (url, _) => url.unwrap_or_default().to_owned(),
    }
}

/// The only network interface that a node uses while its system disk is locked: the one that leads to the Tang server, or else the
/// one at which hapair logs in. `None` for a node whose system hapair has not installed.
pub(super) fn boot_interface(answers: &Answers, at: At) -> Option<&StaticAddress> {
    let (node, url) = (&answers.nodes[at], tang_url(answers));
    let tang: Option<Ipv4Addr> = host(&url).and_then(|host| host.parse().ok());
    let rank = |it: &&StaticAddress| {
        let is_login = matches!(&node.ssh, Connection::Ssh { host, .. } if *host == it.address.to_string());
        let reaches = |tang| (net::is_within(tang, (it.address, it.prefix)), it.gateway.is_some());
        (tang.map(reaches), is_login, it.gateway.is_some(), it.address != node.address)
    };
    node.interfaces.iter().filter(|_| !node.system_disks.is_empty()).max_by_key(rank)
}

/// Finds what keeps an encrypted system from unlocking. Returns the key path and message of each.
pub(crate) fn conflicts(answers: &Answers) -> Vec<(String, String)> {
    let url = tang_url(answers);
    let name = host(&url).filter(|host| answers.system.is_some() && host.parse::<Ipv4Addr>().is_err());
    let why = |name| {
        format!(
            "a node with `system_disks` needs Tang before it can look up the name {name}; give the server's IP address"
        )
    };
    name.map(|name| ("encryption.tang".to_owned(), why(name))).into_iter().collect()
}

/// The variable `encryption`. Its fields are empty without the section, because steps that work without the feature need them too.
pub(super) fn variables(answers: &Answers, at: At) -> Value {
    let (own, url) = (answers.encryption.as_ref(), tang_url(answers));
    // The TPM is not tied to boot measurements. With an unsigned initramfs they would protect nothing, and a firmware update would
    // lock the node.
    let has_tpm = own.is_some_and(|it| it.unlock.uses_tpm());
    let mut tang = json!({"url": url});
    if let Some(thumbprint) = own.and_then(|it| it.tang_thumbprint.as_ref()) {
        tang["thp"] = json!(thumbprint);
    }
    // Clevis combines two pins with `sss`. Around a single pin, `sss` would make unlocking take half as long again.
    let (pin, policy) = match (has_tpm, !url.is_empty()) {
        (true, true) => ("sss", json!({"t": 2, "pins": {"tpm2": {}, "tang": tang}})),
        (true, false) => ("tpm2", json!({})),
        (false, _) => ("tang", tang),
    };
    // The format of the kernel's `ip=` parameter.
    let boot_network = boot_interface(answers, at).map(|it| {
        let mask = Ipv4Addr::from(u32::MAX.checked_shl(32 - u32::from(it.prefix)).unwrap_or(0));
        let gateway = it.gateway.map(|gateway| gateway.to_string()).unwrap_or_default();
        format!("{}::{gateway}:{mask}::{}:off", it.address, it.interface)
    });
    json!({
        "pin": pin,
        "policy": own.map(|_| policy.to_string()).unwrap_or_default(),
        "tpm": has_tpm,
        "tang": url,
        "tang_host": host(&url).unwrap_or_default(),
        "boot_network": boot_network.unwrap_or_else(|| "off".to_owned()),
        "unlock_port": UNLOCK_PORT,
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;

    use super::*;
    use crate::answers::{load, written};

    fn read(more: &str) -> Result<Answers, String> {
        let text = format!(
            "cluster: office\nnodes:\n  - {{ name: a, ssh: root@a, address: 10.0.0.1, device: /dev/sdb }}\n  \
             - {{ name: b, ssh: root@b, address: 10.0.0.2, device: /dev/sdb }}\nfencing: {{ method: ssh }}\n{more}\n"
        );
        let load = |text: &str| {
            load::with_unsaved_secrets(text, Path::new("answers"), Path::new("/nowhere"), &BTreeMap::new())
        };
        let first = load(&text).map_err(|problems| problems.to_string())?.answers;
        Ok(load(&written::text(&first).expect("a text")).expect("the written answers").answers)
    }

    #[test]
    fn both_means_that_a_node_needs_the_tpm_and_the_server() {
        let policy = |more| {
            let variables = variables(&read(more).expect(more), At::First);
            json!([variables["pin"], serde_json::from_str::<Value>(variables["policy"].as_str().unwrap()).unwrap()])
        };
        assert_eq!(policy("encryption: { unlock: tpm }"), json!(["tpm2", {}]));
        assert_eq!(policy("encryption: { unlock: tang, tang: 'http://nas' }"), json!(["tang", {"url": "http://nas"}]));
        assert_eq!(
            policy("witness: { ssh: root@nas }\nencryption: { unlock: both, tang: witness }"),
            json!(["sss", {"t": 2, "pins": {"tpm2": {}, "tang": {"url": "http://nas:7500"}}}])
        );
    }

    #[test]
    fn a_setting_that_protects_nothing_or_cannot_unlock_is_refused() {
        for (more, why) in [
            ("encryption: {}", "unlock"),
            ("encryption: { unlock: tang }", "tang"),
            ("encryption: { unlock: tang, tang: 'http://10.0.0.2:7500' }", "on the pair itself"),
            ("encryption: { unlock: tang, tang: 'http://B' }", "on the pair itself"),
            ("encryption: { unlock: tang, tang: witness }", "no witness"),
            ("encryption: { unlock: tang, tang: \"http://nas/'; reboot\" }", "not a Tang server"),
            ("encryption: { unlock: tpm, tang: 'http://nas' }", "unlock: both"),
            ("storage: { layout: ocfs2 }\nencryption: { unlock: tpm }", "has none"),
        ] {
            let problems = read(more).expect_err(more);
            assert!(problems.contains(why), "{more}: {problems}");
        }
    }
}
