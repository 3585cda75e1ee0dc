//! Parts that only run on a pair where each VM has its own mirror.

use std::time::Duration;

use super::{CUT, ScenarioContext, Stage, Until, timer};
use crate::drill::guest;
use crate::drill::order::DrillCommand;
use crate::node::{At, Cmd};
use crate::pair::lvm::{GROUP, POOL};
use crate::plan::variables;

const AMBUSH: &str = include_str!("../ambush.pl");
const FILL: &str = include_str!("../fill_pool.sh");

/// The volume that fills the pool. `mend.sh` removes it by this name.
const FILLING: &str = "drill-fill";
/// Seconds for which the pools stay full: longer than the minute after which the kernel would fail the waiting writes with an error.
const FULL: f64 = 90.0;
/// Maximum seconds to fill one pool.
const FILLS: u64 = 6 * 3600;

/// Phases of a migration, each with the node whose power is cut: the source (`true`) or the target.
const PHASES: [(&str, bool); 6] = [
    ("begun", true),
    ("begun", false),
    ("two-writers", true),
    ("two-writers", false),
    ("left", true),
    ("arrived", false),
];

impl ScenarioContext<'_> {
    /// Migrates the counter and all VMs on its node, and causes a power failure on one of the two nodes during the
    /// migration.
    pub(super) fn power_failures_during_migration(&self) -> Vec<Stage> {
        let from = self.serving;
        let minor = self.mirrors.last().map_or(0, |mirror| mirror.minor).to_string();
        let going = self.vms.iter().filter(|(_, at)| *at == from).map(|(id, _)| id.as_str());
        let going: Vec<&str> = std::iter::once(guest::ID).chain(going).collect();
        PHASES
            .into_iter()
            .map(|(phase, source)| {
                let victim = if source { from } else { from.peer() };
                let wait = Cmd::write(["perl", "-e", AMBUSH, phase, guest::ID, &minor]);
                let typed = format!("echo b >/proc/sysrq-trigger, once the migration reaches the phase `{phase}`");
                let mut orders = vec![DrillCommand::new(victim, typed, wait.timeout(Duration::from_secs(320)))];
                orders.extend(going.iter().map(|id| ban(victim.peer(), id, self.name(from))));
                Stage { orders, migrations: Vec::new(), plugs: &[], until: Until::Booted(victim) }
            })
            .collect()
    }

    /// Fills both pools, so that neither side can write any more.
    pub(super) fn full_pools() -> Stage {
        let volume = format!("{GROUP}/{FILLING}");
        let back = |seconds| {
            let remove = ["lvremove", "-q", "-y", &volume];
            At::BOTH.map(|at| timer(at, "hapair-drill-pool", seconds, &remove))
        };
        let counter = variables::mirror(guest::ID);
        let fill = At::BOTH.map(|at| {
            let fill = Cmd::write_sh(FILL, [GROUP, POOL, FILLING, &counter]).timeout(Duration::from_secs(FILLS));
            DrillCommand::new(at, format!("fill the pool {GROUP}/{POOL} with {volume}"), fill)
        });
        // Filling writes all free space, which takes a while, so the timer is long during the fill and shortened
        // afterwards.
        let orders = [back(2 * FILLS), fill, back(CUT)].into_iter().flatten().collect();
        Stage { orders, migrations: Vec::new(), plugs: &[], until: Until::WritesBlocked(FULL) }
    }
}

/// Only starts a migration. `hapair vm move` would wait for the migration to finish, which the power failure is meant
/// to prevent.
fn ban(on: At, id: &str, from: &str) -> DrillCommand {
    // Ban the resource from its node instead of preferring the other node: with a stickiness of INFINITY a resource
    // ignores preferences.
    let words = ["crm_resource", "--ban", "--resource", id, "--node", from, "--lifetime", "PT30M"];
    DrillCommand::plain(on, Cmd::write(words))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::status::tests::answers;

    #[test]
    fn power_is_cut_where_the_phase_is_seen_and_the_other_node_starts_the_migration() {
        let answers = answers();
        let vms = [("vm01".to_owned(), At::First), ("vm02".to_owned(), At::Second)];
        let stages = ScenarioContext { answers: &answers, serving: At::First, vms: &vms, mirrors: &[] }
            .power_failures_during_migration();
        for (stage, victim) in stages.iter().zip([At::First, At::Second, At::First, At::Second, At::First, At::Second])
        {
            assert_eq!(stage.until, Until::Booted(victim));
            assert_eq!(
                stage.orders.iter().map(|order| order.at).collect::<Vec<_>>(),
                [victim, victim.peer(), victim.peer()]
            );
            assert!(stage.orders[2].typed.contains("--resource vm01 --node node1"), "{}", stage.orders[2].typed);
        }
    }
}
