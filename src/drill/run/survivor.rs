//! Queries the surviving node for the timeline of its failover.

use super::super::watch::PairSnapshot;
use super::super::{guest, takeover};
use super::Drill;
use crate::node::At;
use crate::run::outcome::Failover;

impl Drill<'_> {
    /// The timeline of the failover. `zero` is the time of the fault. `None` unless exactly one node has rebooted.
    pub(super) fn failover(&self, before: &PairSnapshot, after: &PairSnapshot, zero: f64) -> Option<Failover> {
        let stayed = |at: At| before.boot_ids[at] == after.boot_ids[at];
        let survivor = At::BOTH.into_iter().find(|at| stayed(*at) && !stayed(at.peer()))?;
        let output = self.pair.at(survivor).exec(&takeover::read(self.watch.time() - zero)).ok()?;
        let services: Vec<&str> = self.setup.answers.vms.iter().map(|vm| vm.name.as_str()).chain([guest::ID]).collect();
        takeover::parse(&output.text(), self.watch.time() - zero, &services)
    }
}
