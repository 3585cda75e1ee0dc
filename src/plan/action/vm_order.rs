//! The order in which the cluster starts the VMs. The cluster stops them in reverse order.
//!
//! The constraints are optional, so they apply only to actions that the cluster schedules together. A mandatory
//! constraint would restart a healthy guest whenever a guest that it depends on fails over.

use anyhow::{Context as _, Result};
use roxmltree::{Document, Node};
use serde::{Deserialize, Serialize};

use super::cib::ids;
use super::command::{Command, script};
use super::given::words;
use super::probe::first_ok;
use super::undoing::UndoContext;
use super::{Act, ByHand, ProbeOutputs, Scope, State, WriteCommand, output_of};
use crate::node::{At, Cmd};

/// The id of a constraint is this prefix followed by a number.
const PREFIX: &str = "hapair-order-";

/// Order constraints for the VMs that are in the CIB.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VmOrder {
    /// Entries such as `db,dns>web`: all VMs before the `>` start before any VM after it.
    #[serde(deserialize_with = "words")]
    pub orders: Vec<String>,
}

fn all_of_ours() -> String {
    format!("//rsc_order[starts-with(@id,'{PREFIX}')]")
}

/// hapair's order constraints in the CIB, in the notation of `VmOrder::orders`.
fn live(cib: &str) -> Vec<String> {
    let Ok(document) = Document::parse(cib) else { return Vec::new() };
    let is_ours = |node: &Node<'_, '_>| {
        node.has_tag_name("rsc_order") && node.attribute("id").is_some_and(|id| id.starts_with(PREFIX))
    };
    let group = |set: Node<'_, '_>| set.children().filter_map(|it| it.attribute("id")).collect::<Vec<_>>().join(",");
    let order = |node: Node<'_, '_>| node.children().filter(Node::is_element).map(group).collect::<Vec<_>>().join(">");
    document.descendants().filter(is_ours).map(order).collect()
}

fn constraint((number, order): (usize, &String)) -> String {
    let set = |(side, group): (&str, &str)| {
        let members: String = group.split(',').map(|vm| format!(r#"<resource_ref id="{vm}"/>"#)).collect();
        format!(r#"<resource_set id="{PREFIX}{number}-{side}" sequential="false">{members}</resource_set>"#)
    };
    let sets: String = ["first", "then"].into_iter().zip(order.split('>')).map(set).collect();
    format!(r#"<rsc_order id="{PREFIX}{number}" kind="Optional">{sets}</rsc_order>"#)
}

impl VmOrder {
    /// The wanted orders, without VMs that are not in the CIB, because the CIB would reject references to them.
    fn wanted(&self, cib: &str) -> Vec<String> {
        let defined = ids(cib, "primitive");
        let known =
            |group: &str| group.split(',').filter(|vm| defined.iter().any(|id| id == vm)).collect::<Vec<_>>().join(",");
        let orders = self
            .orders
            .iter()
            .filter_map(|order| order.split_once('>'))
            .map(|(first, then)| [known(first), known(then)]);
        orders.filter(|groups| groups.iter().all(|group| !group.is_empty())).map(|groups| groups.join(">")).collect()
    }
}

impl Act for VmOrder {
    fn title(&self) -> String {
        "set the order in which the VMs start".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(["cibadmin", "-Q", "-o", "configuration"])]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [cib] = seen.of_both();
        let Some((_, cib)) = first_ok(cib) else {
            return if self.orders.is_empty() {
                State::Satisfied
            } else {
                State::Unknown("the cluster is not running yet".to_owned())
            };
        };
        let (cib, wanted) = (cib.text(), self.wanted(&cib.text()));
        if live(&cib) == wanted {
            return State::Satisfied;
        }
        let words = if wanted.is_empty() {
            "any".to_owned()
        } else {
            wanted.join("; ").replace(',', ", ").replace('>', " before ")
        };
        State::drift(format!("{}: {words}", self.title()))
    }

    fn by_hand(&self, at: At) -> Result<ByHand> {
        let vms = self.orders.iter().flat_map(|order| order.split([',', '>']));
        let cib = format!("<c>{}</c>", vms.map(|vm| format!(r#"<primitive id="{vm}"/>"#)).collect::<String>());
        ByHand::when(self, at, [vec![output_of(cib)], Vec::new()], Vec::new())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [cib] = seen.of_both();
        let (at, cib) = first_ok(cib).context("the cluster does not answer")?;
        let (cib, mut orders) = (cib.text(), Vec::new());
        if !live(&cib).is_empty() {
            orders.push(WriteCommand::new(
                at,
                Cmd::write(["cibadmin", "--delete-all", "--force", "--xpath", &all_of_ours()]),
            ));
        }
        let constraints: String = (1..).zip(&self.wanted(&cib)).map(constraint).collect();
        if !constraints.is_empty() {
            let load = Cmd::write(["cibadmin", "-M", "-c", "-o", "constraints", "--xml-pipe"]);
            orders.push(WriteCommand::new(at, load.stdin(format!("<constraints>{constraints}</constraints>"))));
        }
        Ok(orders)
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        if self.orders.is_empty() {
            return Vec::new();
        }
        let (remove, none) =
            (r#"cibadmin --delete-all --force --xpath "$1""#, r#"! cibadmin -Q --xpath "$1" >/dev/null 2>&1"#);
        vec![Command { scope: Scope::Pair, ..script("remove the order of the VMs", remove, none, [all_of_ours()]) }]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_loaded_is_read_back_and_a_missing_vm_is_left_out() {
        let order = VmOrder { orders: ["db,dns>web", "dns>db", "web>new"].map(str::to_owned).to_vec() };
        let wanted = order.wanted(r#"<c><primitive id="web"/><primitive id="db"/><primitive id="dns"/></c>"#);
        assert_eq!(wanted, ["db,dns>web", "dns>db"]);
        let constraints: String = (1..).zip(&wanted).map(constraint).collect();
        assert_eq!(live(&format!(r#"<c><rsc_order id="own" first="a" then="b"/>{constraints}</c>"#)), wanted);
    }
}
