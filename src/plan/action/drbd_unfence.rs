//! Lifts the ban of DRBD's fence handler once both copies are up to date.
//!
//! The target of a resync normally lifts the ban itself, but a replacement node is synchronised before it joins the
//! cluster.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::cib::ids;
use super::drbd_connection::views;
use super::given::number;
use super::probe::first_ok;
use super::{Act, ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd};
use crate::pair::drbd::{self, Device};

const REMOVE: &str = include_str!("drbd_unfence/remove.sh");

/// A DRBD resource that the cluster may promote on both nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DrbdUnfence {
    /// DRBD resource.
    pub resource: String,
    /// The resource's minor number.
    #[serde(deserialize_with = "number")]
    pub minor: u32,
}

impl DrbdUnfence {
    /// A node that has the CIB, and the id of a ban that is no longer needed.
    fn stale_ban(&self, seen: &ProbeOutputs<'_>) -> Option<(At, String)> {
        let [state, cib] = seen.of_both();
        let views = views(state, &self.resource, self.minor);
        let in_sync = views.iter().all(|view| view.device.as_ref().is_some_and(Device::is_in_sync));
        let (at, cib) = first_ok(cib).filter(|_| in_sync)?;
        // The id that crm-fence-peer.sh gives the ban.
        let id = format!("drbd-fence-by-handler-{0}-drbd-{0}-clone", self.resource);
        ids(&cib.text(), "rsc_location").contains(&id).then_some((at, id))
    }
}

impl Act for DrbdUnfence {
    fn title(&self) -> String {
        format!("let the cluster promote {} on a node that has caught up", self.resource)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![drbd::query(&self.resource, self.minor), Cmd::read(["cibadmin", "-Q", "-o", "configuration"])]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        self.stale_ban(seen).map_or(State::Satisfied, |(_, id)| State::drift(format!("remove the constraint {id}")))
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let remove = |(at, id)| WriteCommand::new(at, Cmd::write_sh(REMOVE, [self.resource.clone(), id]));
        Ok(self.stale_ban(seen).map(remove).into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;
    use crate::plan::action::output_of;

    #[test]
    fn the_survivor_lifts_the_ban_only_after_the_resync() {
        let lifted_on = |disks: &str| {
            let drbd = output_of(format!(" 0: cs:Connected ro:Primary/Secondary ds:{disks} C r-----\n"));
            let cib =
                output_of(r#"<constraints><rsc_location id="drbd-fence-by-handler-r0-drbd-r0-clone"/></constraints>"#);
            let (new, survivor) = ([drbd.clone(), Output { code: 102, ..Output::default() }], [drbd, cib]);
            let seen = ProbeOutputs { outputs: [&new, &survivor], ..ProbeOutputs::NOTHING };
            DrbdUnfence { resource: "r0".to_owned(), minor: 0 }.stale_ban(&seen).map(|(at, _)| at)
        };
        assert_eq!(lifted_on("UpToDate/Inconsistent"), None);
        assert_eq!(lifted_on("UpToDate/UpToDate"), Some(At::Second));
    }
}
