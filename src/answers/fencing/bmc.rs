//! A node's BMC, for `method: ipmi`.

use anyhow::Result;
use serde::Serialize;
use serde_json::{Value, json};

use crate::answers::Secret;
use crate::answers::load::read::{Located, Reader, Section};
use crate::answers::load::{net, value};
use crate::answers::written::File;

/// A BMC's address and credentials.
#[derive(Debug, Clone, Serialize)]
pub struct Bmc {
    /// Address or host name of the BMC.
    pub address: String,
    pub user: String,
    pub password: Secret,
    /// Privilege level to request, `OPERATOR` or `ADMINISTRATOR`; `None`: ipmitool's default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub privilege: Option<String>,
}

impl Bmc {
    /// The BMC's variables for steps and templates, including the password in clear text.
    pub fn variables(&self) -> Value {
        json!({
            "address": self.address,
            "user": self.user,
            "password": self.password.reveal(),
            "privilege": self.privilege.as_deref().unwrap_or_default(),
        })
    }

    /// Adds the BMC to an answers file, at `path`.
    pub(super) fn write(&self, file: &mut File, path: &str) -> Result<()> {
        let at = |key: &str| format!("{path}.{key}");
        file.set(&at("address"), &self.address)?;
        file.set(&at("user"), &self.user)?;
        file.set(&at("password"), self.password.reveal())?;
        file.set(&at("privilege"), &self.privilege)
    }
}

impl Reader<'_> {
    pub(super) fn bmc(&mut self, node: &Section<'_>, others: &mut Vec<String>) -> Option<Bmc> {
        self.known_only(node, &["address", "user", "password", "privilege"]);
        let address = self.read_required(node, "address", net::host);
        // Validate the address even while other keys are missing, so that the wizard can report a problem immediately.
        if let Some(address) = &address {
            self.bmc_address(address, others);
            others.push(address.value.clone());
        }
        let user = self.read_required(node, "user", value::bmc_user);
        let password = self.required(node, "password");
        let password = password.and_then(|entry| self.secret(entry, &node.path_of("password")));
        let privilege = self.take(node, "privilege", value::privilege);
        Some(Bmc { address: address?.value, user: user?.value, password: password?, privilege })
    }

    /// Checks that a BMC has an address of its own. With the node's address, the node would be asked to power itself
    /// off.
    fn bmc_address(&mut self, got: &Located<String>, others: &[String]) {
        if others.iter().any(|other| other.eq_ignore_ascii_case(&got.value)) {
            self.refuse(got, "is also the address of the other node's BMC; each node has its own");
        }
        if self.addresses.iter().any(|address| address.to_string() == got.value) {
            self.refuse(
                got,
                "is a node's own address; give that of its BMC, which answers even when the node does not",
            );
        }
    }
}
