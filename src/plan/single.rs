//! The install plan for a first node that starts alone, and for the second node that joins later.
//!
//! The single node is set up as half of a pair whose peer is marked as outdated, so its guests need no restart when the
//! peer joins.

use anyhow::{Context as _, Result};

use super::action::Action;
use super::action::command::{Command, script};
use super::{ONLY_WITH, Plan, PlannedAction};
use crate::node::At;

pub(super) fn leave_peer_out(plan: &mut Plan) {
    for step in plan.steps.iter_mut().filter(|step| step.skipped.is_none()) {
        match step.step.id.as_str() {
            "stonith" | "copies" | "move-proof" | "verify" => {
                (step.skipped, step.actions) = (Some(format!("{ONLY_WITH} a second node")), Vec::new());
            }
            "drbd-sync" => {
                (step.step.title, step.step.takes) = ("Put the mirrors to use with one side".to_owned(), None);
            }
            "boot" => (step.step.title, step.step.takes) = ("Bring up the storage at each boot".to_owned(), None),
            _ => {}
        }
    }
    super::alone::leave_out(plan, At::Second);
}

/// Reorders the plan for a join. The second node gets its copies of the data only once the cluster can fence. Fencing
/// is enabled only once its devices exist, because otherwise no VM could start.
pub(super) fn fence_before_copying(plan: &mut Plan) -> Result<()> {
    let place =
        |id: &str| plan.steps.iter().position(|it| it.step.id == id).with_context(|| format!("there is no step {id}"));
    let [resource, sync, messaging] = [place("drbd-resource")?, place("drbd-sync")?, place("messaging")?];
    let [properties, stonith, boot] = [place("cib-bootstrap")?, place("stonith")?, place("boot")?];
    let is = |kind: &'static str| move |it: &PlannedAction| it.any().is_some_and(|it| it.kind() == kind);
    let steps = &mut plan.steps;

    let mut mirrors: Vec<_> =
        steps[resource].actions.extract_if(.., |it| it.vm.is_some() || is("thin-volumes")(it)).collect();
    mirrors.append(&mut steps[sync].actions);
    steps[..=boot].iter_mut().for_each(|step| step.actions.retain(|it| !is("drbd-connection")(it)));
    (steps[sync].actions, steps[sync].step.needs) = (mirrors, vec!["boot".to_owned()]);

    let switch = std::mem::take(&mut steps[properties].actions);
    let devices =
        steps[stonith].actions.iter().position(is("fencing-device")).context("the step stonith checks no device")?;
    steps[stonith].actions.splice(devices..devices, switch);

    steps[messaging].actions.insert(0, on_first(set_single("note that the second node joins", "joining")));
    steps[sync..=boot].rotate_left(1);
    for (number, action) in steps.iter_mut().flat_map(|step| (1..).zip(&mut step.actions)) {
        action.id = format!("{number}-{}", action.any().map_or("", Action::kind));
    }
    Ok(())
}

/// The last action of a join.
pub fn joined() -> PlannedAction {
    on_first(set_single("note that the second node has joined", ""))
}

/// Sets `single` in the node's record.
fn set_single(title: &str, value: &str) -> Command {
    const SET: &str = r#"cd /var/lib/hapair && umask 077 && sed "s/^single=.*/single=$1/" record >record.new && sync record.new &&
        mv record.new record && sync ."#;
    script(title, SET, r#"grep -qx "single=$1" /var/lib/hapair/record"#, [value])
}

fn on_first(command: Command) -> PlannedAction {
    PlannedAction { id: "join".to_owned(), vm: None, instances: [Some(Action::Command(command)), None] }
}
