//! Storage states in which stopping or migrating a VM would restart the VM or get a node fenced.

use super::{VmState, refuse};
use crate::node::At;
use crate::pair::lvm::{self, Volume};
use crate::pair::refusal::Refusal;

impl VmState<'_> {
    /// Refuses if the VM is running and one of its pools is full on either node. A write that waits for space keeps the device open,
    /// so the stop would fail and the node would be fenced. `verb` completes the phrase "can't be".
    pub fn refuse_full_pool(&self, verb: &str) -> Result<(), Refusal> {
        let Some(disks) = self.disks.as_ref().filter(|_| self.runs_on().is_some()) else { return Ok(()) };
        for at in At::BOTH {
            // `D` in the health field of lv_attr: out of data space.
            let is_full = |pool: &&Volume| pool.used >= 100 || pool.attributes.chars().nth(8) == Some('D');
            if let Some(Volume { pool, .. }) = disks.pools(self.name, at).find(is_full) {
                return refuse(
                    format!(
                        "{} can't be {verb} while {} on {} is full: its writes would hang, and the cluster would fence its node",
                        self.name,
                        lvm::describe(pool),
                        self.nodes[at]
                    ),
                    format!("remove a snapshot there (`hapair vm list` shows them), or {}", lvm::grow_advice(pool)),
                );
            }
        }
        Ok(())
    }

    /// Refuses a live migration to a node that can't reach an up-to-date copy of the VM's disks.
    pub(super) fn refuse_unreachable_storage(&self, to: At) -> Result<(), Refusal> {
        const NEXT: &str = "`hapair status` says what to do";
        let Some(disks) = &self.disks else {
            let target = self.nodes[to];
            let mounts =
                || self.view.resources.iter().filter(|it| it.clone.is_some() && it.agent.ends_with(":Filesystem"));
            // With `start: script` the cluster does not know about the mount.
            if mounts().next().is_some() && !mounts().any(|mount| mount.nodes == [target]) {
                return refuse(format!("the shared file system is not mounted on {target}"), NEXT);
            }
            return Ok(());
        };
        for at in At::BOTH {
            for device in &disks.drbd[at] {
                let state = match device {
                    Some(device) if device.allows_migration() => continue,
                    Some(device) => format!("{} and {}/{}", device.connection, device.disk, device.peer_disk),
                    None => "not up".to_owned(),
                };
                let (node, name) = (self.nodes[at], self.name);
                return refuse(
                    format!("on {node} the mirror of {name} is {state}, but a move needs a connection and a good copy"),
                    NEXT,
                );
            }
        }
        Ok(())
    }
}
