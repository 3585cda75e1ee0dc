//! What tells a VM from every other VM of its name: earlier ones on this pair, and those on a pair with the same cluster name.
//!
//! A new VM gets a random id. Its MAC addresses and its UUID are derived from the id, and its backups carry the id as a tag. Both nodes
//! record the id for as long as the VM's disk exists, so a disk that is given back or found again is the same VM.

use serde::Serialize;

use crate::node::{At, Cmd, Pair};
use crate::random;

/// The record of a VM's id is the file in `/var/lib/hapair` whose name is this, followed by the VM's name.
pub const RECORD: &str = "vm-id-";

/// The tag of a backup with the id of its VM.
pub const TAG: &str = "vm-id";

/// The record of a VM without an id.
const BY_NAME: &str = "by-name";

/// The id of a VM. The default is that of a VM that goes by its name: one from a release without ids, or from a script run by hand.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct VmId(Option<String>);

impl VmId {
    /// An id that no VM has had.
    ///
    /// # Errors
    /// When the system provides no random bytes.
    pub fn random() -> std::io::Result<Self> {
        random::hex::<16>().map(|id| Self(Some(id)))
    }

    /// From a record or a tag. Any text that is not an id stands for a VM that goes by its name.
    pub fn parse(text: &str) -> Self {
        Self((text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit())).then(|| text.to_owned()))
    }

    /// The id that the nodes have recorded for a VM. A node that does not answer is left out.
    pub fn recorded(pair: &Pair, vm: &str) -> Self {
        let read = Cmd::read(["cat", &format!("/var/lib/hapair/{RECORD}{vm}")]);
        let outputs = At::both(|at| pair.at(at).exec(&read).ok().filter(crate::node::Output::ok));
        outputs.iter().flatten().next().map(|output| Self::parse(&output.line())).unwrap_or_default()
    }

    /// `None` for a VM that goes by its name.
    pub fn get(&self) -> Option<&str> {
        self.0.as_deref()
    }

    /// The line of its record.
    pub fn record(&self) -> &str {
        self.get().unwrap_or(BY_NAME)
    }

    /// What the VM's MAC addresses and UUID are derived from, together with the VM's name.
    pub fn seed<'a>(&'a self, cluster: &'a str) -> &'a str {
        self.get().unwrap_or(cluster)
    }
}
