//! The mirrors whose links and disks a drill takes away.

use crate::answers::Answers;

/// A DRBD resource of the pair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mirror {
    /// Its name, as `drbdadm` takes it.
    pub resource: String,
    /// TCP port, the same on both nodes.
    pub port: u16,
    /// Minor number of its device.
    pub minor: u32,
}

impl Mirror {
    /// The one that all VMs share.
    #[must_use]
    pub fn shared(answers: &Answers) -> Self {
        let storage = &answers.storage;
        Self { resource: storage.resource.clone(), port: storage.port, minor: crate::pair::drbd::MINOR }
    }
}
