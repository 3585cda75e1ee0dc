//! The id that distinguishes a VM from other VMs with the same name: earlier VMs on this pair, and VMs on another pair
//! with the same cluster name.
//!
//! A new VM gets a random id. The VM's MAC addresses and UUID are derived from the id, and its backups carry the id as
//! a tag. Both nodes record the id as long as the VM's disk exists, so a disk that is reattached or rediscovered
//! remains the same VM.

use serde::Serialize;

use crate::node::{At, Cmd, Pair};
use crate::random;

/// Prefix of the file in `/var/lib/hapair` that records a VM's id; the VM's name follows.
pub const RECORD: &str = "vm-id-";

/// The backup tag that contains the VM's id.
pub const TAG: &str = "vm-id";

/// The content of the record for a VM without an id.
const BY_NAME: &str = "by-name";

/// The id of a VM. The default value means that the VM is identified by name only, because it was created by a release
/// without ids or by a script run by hand.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct VmId(Option<String>);

impl VmId {
    /// An id that no VM has had.
    pub fn random() -> std::io::Result<Self> {
        random::hex::<16>().map(|id| Self(Some(id)))
    }

    /// Parses a record or a tag. Any text that is not an id gives a VM identified by name only.
    pub fn parse(text: &str) -> Self {
        Self((text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit())).then(|| text.to_owned()))
    }

    /// The id that the nodes have recorded for a VM. A node that does not answer is left out.
    pub fn recorded(pair: &Pair, vm: &str) -> Self {
        let read = Cmd::read(["cat", &format!("/var/lib/hapair/{RECORD}{vm}")]);
        let outputs = At::both(|at| pair.at(at).exec(&read).ok().filter(crate::node::Output::ok));
        outputs.iter().flatten().next().map(|output| Self::parse(&output.line())).unwrap_or_default()
    }

    /// `None` for a VM identified by name only.
    pub fn get(&self) -> Option<&str> {
        self.0.as_deref()
    }

    /// The line to store in the VM's id record.
    pub fn record(&self) -> &str {
        self.get().unwrap_or(BY_NAME)
    }

    /// What the VM's MAC addresses and UUID are derived from, together with the VM's name.
    pub fn seed<'a>(&'a self, cluster: &'a str) -> &'a str {
        self.get().unwrap_or(cluster)
    }
}
