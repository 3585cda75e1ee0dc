//! `hapair vm list`: takes one round trip to each node, and works while one node is down.

use std::collections::BTreeMap;
use std::net::IpAddr;

use anyhow::Result;
use jiff::Timestamp;
use serde::Serialize;

use crate::answers::{Answers, HypervisorKind, Layout};
use crate::command::steps::columns;
use crate::command::{print, print_json, print_message};
use crate::diagnosis::status::vm;
use crate::node::named::{Outputs, Reads};
use crate::node::{At, Cmd, Output, Pair};
use crate::pair::cluster::CRM_MON;
use crate::pair::health::cluster_view;
use crate::pair::lvm::{self, Lvm, Volume};
use crate::run::failure::{Failure, unreachable};
use crate::run::setup::Setup;
use crate::ui::report::Format;

/// Prints the resource file of each VM whose disk I/O is suspended on this node, or `all` for the shared mirror.
const FROZEN: &str = r#"while read -r minor _ _ _ flags; do
	case $minor.${flags#? } in
	0:.s*) echo all ;;
	[1-9]*:.s*) grep -ls " minor ${minor%:};" /etc/drbd.d/vm-*.res ;;
	esac
done </proc/drbd"#;

/// The VMs, as `vm list --format json` prints them.
#[derive(Debug, Serialize)]
pub struct Listing<'a> {
    vms: Vec<Row<'a>>,
    /// The nodes whose snapshots are missing from the list.
    unreachable: Vec<&'a str>,
}

impl Listing<'_> {
    pub(super) fn row(&self, name: &str) -> Option<&Row<'_>> {
        self.vms.iter().find(|vm| vm.name == name)
    }

    /// The state and the node of a VM, as they are listed.
    pub(super) fn state_of(&self, name: &str) -> (&str, Option<&str>) {
        self.row(name).map_or(("not defined", None), |vm| (vm.state.as_str(), vm.node.as_deref()))
    }
}

#[derive(Debug, Serialize)]
pub(super) struct Row<'a> {
    name: String,
    state: String,
    node: Option<String>,
    pub(super) snapshots: Vec<Snapshot<'a>>,
    /// The addresses that the guest agent reports.
    pub(super) addresses: Vec<IpAddr>,
}

impl Row<'_> {
    pub(super) fn snapshots_text(&self) -> String {
        self.snapshots.iter().map(|it| format!("{} (on {})", it.name, it.node)).collect::<Vec<_>>().join(", ")
    }

    pub(super) fn addresses_text(&self) -> String {
        self.addresses.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(", ")
    }
}

#[derive(Debug, Serialize)]
pub(super) struct Snapshot<'a> {
    name: String,
    node: &'a str,
    taken: Option<Timestamp>,
}

/// Prints the VMs: where each runs, its snapshots and its addresses.
///
/// # Errors
/// Exit code 4 if the cluster does not respond; 5 if neither node responds, or a node has the wrong host key or refuses
/// the login.
pub fn run(setup: &Setup, format: Format) -> Result<()> {
    let listing = query_rest(&setup.answers, &setup.connect_available_read_only()?, &setup.config()?.read_ahead)?;
    if format == Format::Json {
        return print_json(&format!("{}\n", serde_json::to_string_pretty(&listing)?));
    }
    for node in &listing.unreachable {
        print_message(&format!("warning: {node} can't be reached; any snapshots there are not listed"));
    }
    let any_address = listing.vms.iter().any(|vm| !vm.addresses.is_empty());
    let mut rows =
        vec![["VM", "STATE", "NODE", "SNAPSHOTS", if any_address { "ADDRESSES" } else { "" }].map(str::to_owned)];
    for vm in listing.vms {
        let (snapshots, addresses) = (vm.snapshots_text(), vm.addresses_text());
        rows.push([vm.name, vm.state, vm.node.unwrap_or_default(), snapshots, addresses]);
    }
    print(&columns(&rows))
}

/// Extracts a VM's addresses from the output of `addresses.sh`, without loopback and link-local addresses. The text
/// comes from the guest and is untrusted.
fn addresses(reported: &str, vm: &str) -> Vec<IpAddr> {
    let own =
        reported.lines().filter_map(|line| line.strip_prefix(vm)?.strip_prefix(' ')?.split('/').next()?.parse().ok());
    let useful = |address: &IpAddr| match address {
        IpAddr::V4(address) => !address.is_loopback() && !address.is_link_local(),
        IpAddr::V6(address) => !address.is_loopback() && !address.is_unicast_link_local(),
    };
    own.filter(useful).collect()
}

/// Queries the nodes. Fails like [`run`].
pub fn query<'a>(answers: &'a Answers, pair: &Pair) -> Result<Listing<'a>, Failure> {
    query_rest(answers, pair, &[None, None])
}

/// Returns the queries that the list needs from a node. Without `answers`, they cover every kind of pair.
pub fn reads(answers: Option<&Answers>) -> Reads {
    let mut reads = vec![("cluster", Cmd::read(CRM_MON)), ("frozen", Cmd::read_sh(FROZEN, [""; 0]))];
    if answers.is_none_or(|it| it.storage.layout == Layout::DrbdPerVm) {
        reads.push(("volumes", Cmd::read(["lvs", "--noheadings", "-o", "lv_full_name,lv_time"])));
    }
    if answers.is_none_or(|it| it.hypervisor.kind == HypervisorKind::Kvm) {
        reads.push(("addresses", Cmd::read_sh(include_str!("addresses.sh"), [""; 0])));
    }
    reads
}

/// Like [`query`], but skips the nodes whose replies are already in `ahead`.
fn query_rest<'a>(answers: &'a Answers, pair: &Pair, ahead: &[Option<Outputs>; 2]) -> Result<Listing<'a>, Failure> {
    let ask = |at: At| ahead[at].clone().map_or_else(|| pair.at(at).read_named(reads(Some(answers))), Ok);
    let (mut views, mut pools, mut down, mut reported) = (Vec::new(), Vec::new(), Vec::new(), String::new());
    let mut frozen = Vec::new();
    for (node, reply) in answers.names().into_iter().zip(At::both(ask)) {
        match &reply {
            Ok(outputs) => {
                frozen.extend(outputs["frozen"].text().lines().map(|file| (node, file.to_owned())));
                views.push(cluster_view(&outputs["cluster"]));
                reported.extend(outputs.get("addresses").map(Output::text));
                pools.extend(outputs.get("volumes").map(|names| (node, pool(names))));
            }
            Err(lost) if lost.is_absence() && down.is_empty() => down.push(node),
            Err(lost) => return Err(unreachable(node, lost)),
        }
    }
    let view = views.iter().flatten().min_by_key(|view| !view.quorum);
    let view = view.ok_or_else(|| super::no_cluster(views.iter().find_map(|view| view.as_ref().err())))?;
    let mut vms = Vec::new();
    for name in vm::names(answers, Some(view)) {
        let resource = view.resources.iter().find(|resource| resource.id == name);
        let node = resource.and_then(|resource| resource.nodes.first().cloned());
        // Until a lost node is fenced, Pacemaker keeps reporting its VMs as started.
        let lost = node.as_ref().and_then(|node| view.node(node)).is_some_and(|node| node.unclean);
        let is_its = |file: &str| file == "all" || file.ends_with(&format!("/vm-{name}.res"));
        let is_frozen = frozen.iter().any(|(host, file)| node.as_deref() == Some(*host) && is_its(file));
        let state = resource.map_or("not defined", |resource| match resource.role.as_str() {
            _ if lost => "unknown",
            "Started" if is_frozen => "frozen",
            "Started" => "runs",
            "Stopped" if resource.is_target_stopped() => "off",
            other => other,
        });
        let mut snapshots = Vec::new();
        for (node, (pool, created)) in &pools {
            let taken = |label: &str| created.get(&lvm::snapshot(name, label, 0)).copied();
            snapshots.extend(pool.snapshots(name).map(|label| Snapshot {
                name: label.to_owned(),
                node,
                taken: taken(label),
            }));
        }
        vms.push(Row {
            name: name.to_owned(),
            state: state.to_owned(),
            node,
            snapshots,
            addresses: addresses(&reported, name),
        });
    }
    Ok(Listing { vms, unreachable: down })
}

/// Builds a pool that contains only the names of its volumes, and returns it with the time at which each volume was
/// created. The volumes' usage would cost one kernel query per volume.
fn pool(listed: &Output) -> (Lvm, BTreeMap<String, Timestamp>) {
    let (mut pool, mut created) = (Lvm::default(), BTreeMap::new());
    for line in listed.text().lines().map(str::trim) {
        let (full_name, time) = line.split_once(' ').unwrap_or((line, ""));
        let Some((group, name)) = full_name.split_once('/') else { continue };
        let Some(own) = lvm::pool_of(group) else { continue };
        pool.volumes.push(Volume { name: name.to_owned(), pool: own.to_owned(), ..Volume::default() });
        created.extend(Timestamp::strptime("%F %T %z", time.trim()).ok().map(|time| (name.to_owned(), time)));
    }
    (pool, created)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn volumes_are_listed_with_their_times() {
        let text = "  hapair/web+old    2027-01-09 13:00:00 +0100\n  hapair_slow/vm-web\n  system/root 2026-01-01 00:00:00 +0000\n";
        let (pool, created) = pool(&Output { stdout: text.into(), ..Output::default() });
        assert_eq!(
            pool.volumes.iter().map(Volume::full_name).collect::<Vec<_>>(),
            ["hapair/web+old", "hapair_slow/vm-web"]
        );
        assert_eq!(format!("{created:?}"), r#"{"web+old": 2027-01-09T12:00:00Z}"#);
    }

    #[test]
    fn only_real_addresses_of_this_guest_are_listed() {
        let reported = "web 127.0.0.1/8\nweb ::1/128\nweb 192.0.2.7/24\nweb fe80::1/64\nweb \x1b[2J\nweb2 192.0.2.8/24\nweb 2001:db8::7/64\n";
        assert_eq!(format!("{:?}", addresses(reported, "web")), "[192.0.2.7, 2001:db8::7]");
    }
}
