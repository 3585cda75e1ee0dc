//! The mirrors whose links and disks a drill takes away.

use crate::answers::Answers;

/// A DRBD resource of the pair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mirror {
    /// The resource's name, as `drbdadm` takes it.
    pub resource: String,
    /// TCP port, the same on both nodes.
    pub port: u16,
    /// The minor number of the DRBD device.
    pub minor: u32,
}

impl Mirror {
    /// The mirror that all VMs share.
    pub fn shared(answers: &Answers) -> Self {
        let storage = &answers.storage;
        Self { resource: storage.resource.clone(), port: storage.port, minor: crate::pair::drbd::MINOR }
    }
}
