//! `hapair vm list`: one round trip to each node, of which one may be down.

use anyhow::Result;
use serde::Serialize;

use crate::answers::{Answers, Layout};
use crate::command::steps::columns;
use crate::command::{print, print_json, say};
use crate::node::{At, Cmd, Lost, Output, Pair};
use crate::pair::cluster::CRM_MON;
use crate::pair::health::cluster_view;
use crate::pair::lvm::{GROUP, Lvm, Volume};
use crate::run::failure::{Failure, unreachable};
use crate::run::setup::Setup;
use crate::ui::report::Format;

#[derive(Debug, Serialize)]
pub(in crate::command) struct Listing<'a> {
    vms: Vec<Row<'a>>,
    /// The nodes whose snapshots are missing from the list.
    unreachable: Vec<&'a str>,
}

impl Listing<'_> {
    /// The state and the node of a VM, as they are listed.
    pub(super) fn state_of(&self, name: &str) -> (&str, Option<&str>) {
        let vm = self.vms.iter().find(|vm| vm.name == name);
        vm.map_or(("not defined", None), |vm| (vm.state.as_str(), vm.node.as_deref()))
    }
}

#[derive(Debug, Serialize)]
struct Row<'a> {
    name: &'a str,
    state: String,
    node: Option<String>,
    snapshots: Vec<Snapshot<'a>>,
}

#[derive(Debug, Serialize)]
struct Snapshot<'a> {
    name: String,
    node: &'a str,
}

/// Prints the VMs of the answers: where each runs, and its snapshots.
///
/// # Errors
/// The cluster does not answer (4); neither node does, or one has the wrong host key or refuses the login (5).
pub fn run(setup: &Setup, format: Format) -> Result<()> {
    let listing = query(&setup.answers, &setup.connect_what_answers()?)?;
    if format == Format::Json {
        return print_json(&format!("{}\n", serde_json::to_string_pretty(&listing)?));
    }
    for node in &listing.unreachable {
        say(&format!("warning: {node} can't be reached; any snapshots there are not listed"));
    }
    let mut rows = vec![["VM", "STATE", "NODE", "SNAPSHOTS"].map(str::to_owned)];
    for vm in listing.vms {
        let snapshots: Vec<String> = vm.snapshots.iter().map(|it| format!("{} (on {})", it.name, it.node)).collect();
        rows.push([vm.name.to_owned(), vm.state, vm.node.unwrap_or_default(), snapshots.join(", ")]);
    }
    print(&columns(&rows))
}

pub(in crate::command) fn query<'a>(answers: &'a Answers, pair: &Pair) -> Result<Listing<'a>, Failure> {
    let mut reads = vec![("cluster", Cmd::read(CRM_MON))];
    if answers.storage.layout == Layout::DrbdPerVm {
        reads.push(("volumes", Cmd::read(["lvs", "--noheadings", "-o", "lv_name", GROUP])));
    }
    let (mut views, mut pools, mut down) = (Vec::new(), Vec::new(), Vec::new());
    for (node, reply) in answers.names().into_iter().zip(At::both(|at| pair.at(at).read_named(reads.clone()))) {
        match &reply {
            Ok(outputs) => {
                views.push(cluster_view(&outputs["cluster"]));
                pools.extend(outputs.get("volumes").map(|names| (node, pool(names))));
            }
            Err(Lost::Unreachable(_) | Lost::Dropped(_)) if down.is_empty() => down.push(node),
            Err(lost) => return Err(unreachable(node, lost)),
        }
    }
    let view = views.iter().flatten().min_by_key(|view| !view.quorum);
    let view = view.ok_or_else(|| super::no_cluster(views.iter().find_map(|view| view.as_ref().err())))?;
    let mut vms = Vec::new();
    for name in answers.vms.iter().map(|vm| vm.name.as_str()) {
        let resource = view.resources.iter().find(|resource| resource.id == name);
        let node = resource.and_then(|resource| resource.nodes.first().cloned());
        // Until a lost node is fenced, Pacemaker goes on calling its VMs started.
        let lost = node.as_ref().and_then(|node| view.node(node)).is_some_and(|node| node.unclean);
        let state = resource.map_or("not defined", |resource| match resource.role.as_str() {
            _ if lost => "unknown",
            "Started" => "runs",
            "Stopped" if resource.is_to_stop() => "off",
            other => other,
        });
        let mut snapshots = Vec::new();
        for (node, pool) in &pools {
            snapshots.extend(pool.snapshots(name).map(|label| Snapshot { name: label.to_owned(), node }));
        }
        vms.push(Row { name, state: state.to_owned(), node, snapshots });
    }
    Ok(Listing { vms, unreachable: down })
}

/// A pool of which only the names of the volumes are known: their usage would cost a query of the kernel for each.
fn pool(names: &Output) -> Lvm {
    let volume = |name: &str| Volume { name: name.to_owned(), ..Volume::default() };
    Lvm { volumes: names.text().split_whitespace().map(volume).collect(), ..Lvm::default() }
}
