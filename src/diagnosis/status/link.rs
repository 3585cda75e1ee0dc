//! Whether an encrypted link between the nodes works, and still blocks clear text.

use super::node::NodeStatus;
use super::problem::{Kind, Problem};

impl NodeStatus {
    /// What `hapair-link state` prints; `None` if the link is not encrypted.
    pub fn link_encryption(&self) -> Option<&str> {
        self.notes.get("link-encryption").map(String::as_str)
    }
}

pub(super) fn problem(name: &str, node: &NodeStatus) -> Option<Problem> {
    let problem = |what: String| Problem::new(Kind::LinkEncryption, Some(name), what);
    Some(match node.link_encryption()? {
        "encrypted" => return None,
        "stopped" => problem(format!(
            "strongSwan does not run on {name}, so neither DRBD nor a live migration can use the encrypted link"
        ))
        .safe(name, "systemctl restart strongswan")
        .diagnostic(name, "journalctl -u strongswan -n 30"),
        _ => problem(format!("{name} does not block clear text to its peer, although the link is to be encrypted"))
            .hapair("step link-encryption", "none: the guests keep running"),
    })
}
